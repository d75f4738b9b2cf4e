/** Renders a report as one self-contained HTML file. It embeds its source data and is readable without scripts. */

import { escapeText } from '../../plot/svg.ts'
import { PAGE_STYLE } from './page-style.ts'
import type { Cell, ResultTable } from './tables.ts'

export interface Section {
  readonly id: string
  readonly title: string
  /** HTML markup. */
  readonly body: string
}

export interface Page {
  readonly title: string
  readonly subtitle: string
  /** HTML markup that stands before the sections, which are folded. */
  readonly intro: string
  readonly sections: readonly Section[]
  /** The data that the report was made from. */
  readonly document: unknown
  /** File name under which the embedded document is saved. */
  readonly fileName: string
}

export const paragraph = (text: string): string => `<p>${escapeText(text)}</p>`

export const list = (texts: readonly string[]): string =>
  texts.length === 0 ? '' : `<ul>\n${texts.map(text => `<li>${escapeText(text)}</li>`).join('\n')}\n</ul>`

export const commandsBlock = (commands: readonly string[]): string =>
  `<pre><code>${commands.map(escapeText).join('\n')}</code></pre>`

function cellMarkup(cell: Cell, isText: boolean): string {
  if (typeof cell !== 'string')
    return `<td>${escapeText(cell.value)}${cell.range === '' ? '' : `<span class="range">${escapeText(cell.range)}</span>`}</td>`
  return `<td${isText ? ' class="text"' : ''}>${escapeText(cell)}</td>`
}

export function tableMarkup({ caption, head, rows, notes = [] }: ResultTable): string {
  // A word among numbers, such as `n/a`, is aligned as they are.
  const isText = (column: number): boolean => rows.every(row => typeof row[column] === 'string')
  const headCells = head.map((text, column) =>
    text === ''
      ? '<td></td>'
      : `<th scope="col"${column > 0 && isText(column) ? ' class="text"' : ''}>${escapeText(text)}</th>`,
  )
  const body = rows.map(([name, ...cells]) => {
    const first = typeof name === 'string' ? name : (name?.value ?? '')
    return `<tr><th scope="row">${escapeText(first)}</th>${cells.map((cell, i) => cellMarkup(cell, isText(i + 1))).join('')}</tr>`
  })
  return `<div class="scroll"><table><caption>${escapeText(caption)}</caption>
<thead><tr>${headCells.join('')}</tr></thead>
<tbody>
${body.join('\n')}
</tbody></table></div>${list(notes)}`
}

/** Escapes `<` so that the text cannot close its script element. */
const scriptText = (text: string): string => text.replace(/</g, '\\u003c')

export function pageMarkup({ title, subtitle, intro, sections, document, fileName }: Page): string {
  const json = JSON.stringify(document)
  const data = Buffer.from(json).toString('base64')
  const bodies = sections.map(
    ({ id, title: text, body }) =>
      `<section id="${id}"><details>\n<summary>${escapeText(text)}</summary>\n${body}\n</details></section>`,
  )
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${escapeText(title)}</title>
<style>${PAGE_STYLE}</style>
</head>
<body>
<header>
<h1>${escapeText(title)}</h1>
<p class="subtitle">${escapeText(subtitle)}</p>
${intro}
</header>
<main>
<h2>Details</h2>
${bodies.join('\n')}
</main>
<footer>
<p class="fine screen">Everything on this page was made from one document, which is inside the page:
<a download="${escapeText(fileName)}" href="data:application/json;base64,${data}">${escapeText(fileName)}</a>.</p>
</footer>
<script type="application/json" id="result">${scriptText(json)}</script>
</body>
</html>
`
}
