/** The page of a sweep, with its plots in sections. */
import { escapeText } from '../plot/svg.ts'
import { type FigureStyle, SECTIONS } from './figures.ts'
import type { SweepRecord } from './folder.ts'

export interface PagePlot extends Pick<FigureStyle, 'title' | 'section' | 'rank'> {
  readonly file: string
  readonly svg: string
  /** True if the figure is zero in every run. A sentence then replaces its plot. */
  readonly isZero: boolean
}

const STYLE =
  'body{font-family:sans-serif;margin:2rem}svg{max-width:100%;height:auto}' +
  'figure{display:inline-block;margin:1rem;vertical-align:top}.warning{color:#b81f2d;white-space:pre-line}'

function renderFigure({ file, svg }: PagePlot): string {
  const link = `<a download="${file}" href="data:image/svg+xml,${encodeURIComponent(svg)}">Save as SVG</a>`
  return `<figure>${svg}<figcaption>${link}</figcaption></figure>`
}

function renderSection(heading: string, plots: readonly PagePlot[]): string[] {
  if (plots.length === 0) return []
  const zeros = plots.filter(({ isZero }) => isZero).map(({ title }) => title)
  return [
    `<h2>${heading}</h2>`,
    ...(zeros.length > 0 ? [`<p>Zero in every run: ${escapeText(zeros.join('; '))}.</p>`] : []),
    ...plots.filter(({ isZero }) => !isZero).map(renderFigure),
  ]
}

export function renderPage(
  record: SweepRecord,
  warnings: readonly string[],
  plots: readonly PagePlot[],
): string {
  const title = escapeText(`Sweep of ${Object.keys(record.files)[0]}`)
  const settings = record.values.map(([name, values]) => `--set ${name}=${values.join()} `).join('')
  const origin = [
    `${settings}--seeds ${record.seeds} --mode ${record.mode}`,
    `Putnext ${record.putnext}, Node ${record.node}, ${record.kernel}`,
  ]
  return [
    `<!doctype html>\n<html lang="en"><meta charset="utf-8"><title>${title}</title>`,
    `<style>${STYLE}</style>`,
    `<h1>${title}</h1>`,
    ...origin.map(line => `<p>${escapeText(line)}</p>`),
    ...warnings.map(line => `<p class="warning">${escapeText(line)}</p>`),
    ...SECTIONS.flatMap(heading =>
      renderSection(
        heading,
        plots.filter(({ section }) => section === heading),
      ),
    ),
    '</html>\n',
  ].join('\n')
}
