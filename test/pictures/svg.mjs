// The shapes and colours that the pictures of the documents share. A picture follows the reader's light or dark theme.

const STYLE = `
svg { --page: #fff; --text: #1a222c; --muted: #535f6d; --line: #7a8694; --a: #dbeafe; --b: #dcfce7; --c: #fef3c7; --d: #e8ebef; --accent: #0b5fc4 }
@media (prefers-color-scheme: dark) {
  svg { --page: #0d1117; --text: #e4e9ef; --muted: #a0acba; --line: #7d8b9b; --a: #17355c; --b: #17432b; --c: #4d3a10; --d: #28313c; --accent: #6cb2ff }
}
text { font: 13px "Liberation Sans", Arial, sans-serif; fill: var(--text); dominant-baseline: central }
.middle { text-anchor: middle } .end { text-anchor: end } .bold { font-weight: bold } .muted { fill: var(--muted); font-size: 12px }
rect { stroke: var(--line) } .page { fill: var(--page); stroke: none }
.a { fill: var(--a) } .b { fill: var(--b) } .c { fill: var(--c) } .d { fill: var(--d) }
path { fill: none; stroke: var(--line) } .arrow { marker-end: url(#tip) } .strong { stroke: var(--accent); stroke-width: 1.5 }
.faint { stroke-dasharray: 2 4 } marker path { fill: var(--line); stroke: none }`

/** @param {string} text */
const escaped = text => text.replace(/[&<>"]/g, one => `&#${one.charCodeAt(0)};`)

/** @param {number} x @param {number} y - the middle of the line @param {string} words */
export const text = (x, y, words, style = '') =>
  `<text x="${x}" y="${y}" class="${style}">${escaped(words)}</text>`

/** @typedef {{ x: number, y: number, width: number, height: number }} Box */

/** @param {Box} box @param {string} label @param {string} colour - a, b, c or d */
export const box = ({ x, y, width, height }, label, colour) =>
  `<rect x="${x}" y="${y}" width="${width}" height="${height}" rx="4" class="${colour}"/>${text(x + width / 2, y + height / 2, label, 'middle')}`

/** @param {string} data - as the attribute `d` */
export const path = (data, style = '') => `<path d="${data}" class="${style}"/>`

/** @param {string} title - for screen readers @param {number} width @param {number} height @param {readonly string[]} shapes */
export const picture = (title, width, height, shapes) =>
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" role="img">
<!-- Drawn by scripts/pictures. -->
<title>${escaped(title)}</title>
<style>${STYLE}
</style>
<marker id="tip" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="8" markerHeight="8" markerUnits="userSpaceOnUse" orient="auto"><path d="M0 0L8 4L0 8z"/></marker>
<rect width="${width}" height="${height}" class="page"/>
${shapes.join('\n')}
</svg>
`
