// @ts-check
// Turns figures, names and commands into text.

// As Printable.IsControl in the agent: these characters could hide or reorder what stands around them.
const CONTROL = /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu;

/** @param {string} text */
export const printable = text =>
  text.replace(CONTROL, c => (c === "\n" || c === "\t" ? c : `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`));

/**
 * A word that a shell passes on as it is, quoted as by Shell.Word in the agent.
 * @param {string} word
 */
function quoted(word) {
  if (/^[\p{L}\p{Nd}\-_.+/:@%,]+$/u.test(word)) return word;
  const bytes = (/** @type {string} */ c) => [...new TextEncoder().encode(c)].map(b => `\\x${b.toString(16).padStart(2, "0")}`).join("");
  return `'${word.replaceAll("'", "'\\''").replace(CONTROL, c => `'$'${bytes(c)}''`)}'`;
}

/** @param {string[]} words */
export const cheops = (...words) => ["cheops", ...words].map(quoted).join(" ");

/** @param {number} value */
export const number = value => value.toLocaleString("en");

/**
 * @param {number} value
 * @param {string} noun
 */
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? "" : "s"}`;

/** @param {number} seconds */
export function duration(seconds) {
  const whole = Math.max(0, Math.floor(seconds));
  if (whole < 120) return `${whole} s`;
  if (whole < 7200) return `${Math.floor(whole / 60)} min`;
  return whole < 172800 ? `${Math.floor(whole / 3600)} h` : `${Math.floor(whole / 86400)} d`;
}

/**
 * The time since `then` by the agent's clock, from which the browser's may differ.
 * @param {string} then
 * @param {Status} status
 */
export const age = (then, status) => duration((Date.parse(status.time) - Date.parse(then)) / 1000);

/** @param {number} ms */
export const milliseconds = ms => `${ms < 10 ? ms.toFixed(1) : number(Math.round(ms))} ms`;

/** @param {number} bytesPerSecond */
export function rate(bytesPerSecond) {
  const power = Math.min(3, Math.floor(Math.log10(Math.max(1, bytesPerSecond)) / 3));
  const value = bytesPerSecond / 1000 ** power;
  return `${value.toFixed(power > 0 && value < 10 ? 1 : 0)}\u00a0${["B", "kB", "MB", "GB"][power]}/s`;
}

/** Puts Site2 before Site10. */
export const byName = new Intl.Collator("en", { numeric: true }).compare;

/** @type {Record<string, string>} */
export const OPERATORS = { "&": "replicated", "&&": "strongly consistent", "&~": "mergeable", "%": "divided" };

/**
 * The link to a view.
 * @param {string} view
 * @param {Record<string, string>} [query]
 */
export function link(view, query = {}) {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value)).toString();
  return `#/${view}${text && "?"}${text.replaceAll("%2F", "/")}`;
}
