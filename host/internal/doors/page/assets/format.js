/** @param {number | string} n */
export const count = (n) => Number(n).toLocaleString("en", { maximumFractionDigits: n < 10 ? 1 : 0 });

/** @param {number} n @param {string} noun */
export const counted = (n, noun) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @param {{id: string, name: string}[]} members the nodes @param {string} id */
export const nameOf = (members, id) => members.find((n) => n.id === id)?.name ?? id;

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

/** Writes a duration without rounding: 1 d 1 h. @param {number} seconds */
export function exactSpan(seconds) {
  let rest = Math.round(seconds * 1e6);
  const parts = [[86400e6, "d"], [3600e6, "h"], [60e6, "min"]].map(([size, unit]) => {
    const whole = Math.floor(rest / size);
    rest %= size;
    return whole > 0 && `${count(whole)} ${unit}`;
  });
  return [...parts, rest > 0 && `${rest / 1e6} s`].filter(Boolean).join(" ");
}

/** Reports whether each word of a search occurs in a text, in upper or lower case. @param {string} search @param {string} text */
export const hasWords = (search, text) => search.toLowerCase().split(/\s+/).every((word) => text.toLowerCase().includes(word));

/** @param {string | null} time */
export const age = (time) => span(Math.ceil((Date.now() - Date.parse(time)) / 1000));

export const LOCAL_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Writes a time with the name of its zone: 2030-05-01 03:00:00 Europe/Berlin. @param {string} time @param {string} zone */
export function moment(time, zone = LOCAL_ZONE) {
  try {
    return `${new Date(time).toLocaleString("sv", { timeZone: zone })} ${zone}`; // Swedish has the form of ISO 8601
  } catch { // the browser doesn't know the zone
    return moment(time, "UTC");
  }
}

/** @param {{thread: string, frames: {file: string, line: number, function: string}[]}[]} stacks */
export const stacksText = (stacks) =>
  stacks.map((s) => [s.thread, ...s.frames.map((f) => `  ${f.file}:${f.line} in ${f.function}`)].join("\n")).join("\n\n");
