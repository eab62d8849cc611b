// Makes a PNG of a Pillow image, which JSON has as rows of pixels, or as an $array if it's large.

import { h } from "./dom.js";
import { plain } from "./json.js";

const LEAST_GUESSED = 16; // pixels of each side

/** Gives the PNG in base64, or undefined if the value is no picture.
 * Without a declared image, only bytes in three or four channels count as a picture. @param {any} value @param {boolean} isDeclared */
export function pngOf(value, isDeclared) {
  const shape = value?.$array?.shape ?? shapeOf(value);
  if (!Array.isArray(shape) || shape.length < 2 || shape.length > 3) return undefined;
  const [height, width, channels = 1] = shape;
  const isLikely = channels >= 3 && Math.min(height, width) >= LEAST_GUESSED;
  if (channels > 4 || !(isDeclared || isLikely)) return undefined;
  const samples = value.$array ? unpacked(value.$array) : value.flat(2).map(plain);
  if (!samples?.length || samples.length !== height * width * channels) return undefined;
  const isBytes = samples.every((n) => Number.isInteger(n) && n >= 0 && n <= 255);
  if (!isBytes && !isDeclared) return undefined;
  const scale = isBytes ? 1 : 255 / samples.reduce((most, n) => Math.max(most, n), 0);
  return draw(width, height, channels, (i) => samples[i] * scale);
}

/** @param {string} base64 */
export function bytesOf(base64) {
  const text = atob(base64);
  return new Uint8Array(text.length).map((_, i) => text.charCodeAt(i));
}

const shapeOf = (value) => (Array.isArray(value) ? [value.length, ...shapeOf(value[0])] : []);

function unpacked({ dtype, data }) {
  const Samples = { "|u1": Uint8Array, "|b1": Uint8Array, "<u2": Uint16Array, "<i4": Int32Array, "<f4": Float32Array }[dtype];
  if (!Samples) return undefined;
  const samples = new Samples(bytesOf(data.$bytes ?? data).buffer);
  return dtype === "|b1" ? samples.map((bit) => 255 * bit) : samples;
}

function draw(width, height, channels, sample) {
  const picture = new ImageData(width, height);
  const { data } = picture;
  const isGrey = channels < 3;
  const hasAlpha = channels % 2 === 0;
  for (let i = 0; i < width * height; i++) {
    for (let colour = 0; colour < 3; colour++) data[4 * i + colour] = sample(channels * i + (isGrey ? 0 : colour));
    data[4 * i + 3] = hasAlpha ? sample(channels * (i + 1) - 1) : 255;
  }
  const canvas = h("canvas", { width, height });
  canvas.getContext("2d").putImageData(picture, 0, 0);
  return canvas.toDataURL().split(",")[1];
}
