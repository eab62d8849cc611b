/** @param {number | string} n */
export const count = (n) => Number(n).toLocaleString("en", { maximumFractionDigits: n < 10 ? 1 : 0 });

/** @param {number | string} n */
export function bytes(n) {
  const [size, unit] = [[2 ** 30, "GiB"], [2 ** 20, "MiB"], [2 ** 10, "KiB"]].find(([least]) => n >= least) ?? [1, "B"];
  return `${count(n / size)} ${unit}`;
}

/** @param {Record<string, number | string>} counts */
export const sum = (counts) => Object.values(counts).reduce((total, n) => total + Number(n), 0);

/** @param {number} seconds */
export function span(seconds) {
  const units = [[86400, "d"], [3600, "h"], [60, "min"], [1, "s"], [1e-3, "ms"], [1e-6, "µs"]];
  const unit = units.find(([size]) => seconds >= size);
  return unit ? `${count(seconds / unit[0])} ${unit[1]}` : "–";
}

/** @param {string | null} time */
export const age = (time) => span(Math.ceil((Date.now() - Date.parse(time)) / 1000));

/** @param {{thread: string, frames: {file: string, line: number, function: string}[]}[]} stacks */
export const stacksText = (stacks) =>
  stacks.map((s) => [s.thread, ...s.frames.map((f) => `  ${f.file}:${f.line} in ${f.function}`)].join("\n")).join("\n\n");
