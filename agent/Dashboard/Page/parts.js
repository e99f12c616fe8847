// @ts-check
// What several views are made of.
import htm from "htm";
import { h } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { NOT_REPLICATING, RESUMING } from "./api.js";
import { link, printable } from "./format.js";

/** @typedef {import("preact").ComponentChildren} Children */

/** @type {(child: unknown) => any} */
const shown = child => (typeof child === "string" ? printable(child) : Array.isArray(child) ? child.map(shown) : child);

/** Makes elements. Every text becomes a text node, with its control characters spelled out. */
export const html = htm.bind((type, props, ...children) => h(type, props, ...children.map(shown)));

/**
 * A state in words. Its mark has a shape for each tone, for those who do not see the colour.
 * @param {string} tone
 * @param {Children} text
 */
export const state = (tone, text) => html`<span class="state ${tone}">${text}</span>`;

/** @param {Children} text */
export const empty = text => html`<p class="empty">${text}</p>`;

/**
 * @param {string} title
 * @param {Children} content
 * @param {Children} [aside] beside the title
 */
export const card = (title, content, aside) => html`
  <section class="card" key=${title} aria-label=${title}><div class="head"><h2>${title}</h2>${aside}</div>${content}</section>`;

/**
 * A table that becomes a list on a narrow screen.
 * @param {string[]} columns
 * @param {{key: string, cells: Children[]}[]} rows the first cell names the row
 */
export const table = (columns, rows) => html`
  <table>
    <thead><tr>${columns.map(column => html`<th scope="col">${column}</th>`)}</tr></thead>
    <tbody>${rows.map(({ key, cells: [first, ...others] }) => html`
      <tr key=${key}>
        <th scope="row">${first}</th>
        ${others.map((cell, i) => html`<td data-label=${columns[i + 1]}>${cell !== "" && html`<div>${cell}</div>`}</td>`)}
      </tr>`)}
    </tbody>
  </table>`;

/** @param {{service: string, path: string}} resource */
export const resourceLink = ({ service, path }) => html`<a class="path" href=${link("replicant", { service, path })}>${path}</a>`;

/**
 * Says that a list could not be read, so that it does not pass for an empty one.
 * @param {string} what
 * @param {Polled<unknown>} polled
 */
export const failure = (what, { error, problem }) =>
  error && error !== RESUMING && problem !== NOT_REPLICATING && html`<p class="notice warn failure">Cannot read ${what}: ${error}.</p>`;

/**
 * A text field's value, and the same once typing has paused.
 * @param {string} initial
 * @returns {[string, (text: string) => void, string]}
 */
export function useTyped(initial) {
  const [text, setText] = useState(initial);
  const [settled, setSettled] = useState(initial);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), 250);
    return () => clearTimeout(timer);
  }, [text]);
  return [text, setText, settled];
}

/**
 * Keeps what was typed in the address, for a reload, the back button and links.
 * @param {string} address
 */
export function useAddress(address) {
  useEffect(() => {
    // A click on a link may have come first.
    if (location.hash.split("?")[0] === address.split("?")[0]) history.replaceState(null, "", address);
  }, [address]);
}

/**
 * @param {(text: string) => void} setText
 * @returns {(event: Event) => void}
 */
export const typing = setText => event => setText(/** @type {HTMLInputElement} */ (event.currentTarget).value);

/** @param {{line: string, label?: string}} props */
function Command({ line, label }) {
  const code = useRef(/** @type {HTMLElement | null} */ (null));
  const [result, setResult] = useState("");
  useEffect(() => {
    const timer = result ? setTimeout(() => setResult(""), 2500) : 0;
    return () => clearTimeout(timer);
  }, [result]);

  const copy = async () => {
    try {
      await navigator.clipboard.writeText(line);
      setResult("Copied");
    } catch {
      // Browsers have navigator.clipboard only for https and localhost.
      if (code.current) getSelection()?.selectAllChildren(code.current);
      setResult(document.execCommand("copy") ? "Copied" : "Selected");
    }
  };

  return html`
    <div class="command">
      ${label && html`<span class="label">${label}</span>`}
      <div class="line">
        <code ref=${code}>${line}</code>
        <button type="button" onClick=${copy} aria-label="Copy ${printable(line)}">${result || "Copy"}</button>
      </div>
      <span class="unseen" aria-live="polite">${result}</span>
    </div>`;
}

/**
 * A command with a button that copies it.
 * @param {string} line
 * @param {string} [label] when to run it
 */
export const command = (line, label) => html`<${Command} key=${line} line=${line} label=${label} />`;
