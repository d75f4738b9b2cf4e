/** Generic helpers that build SVG markup and estimate text widths. */

export type SvgAttributes = Readonly<Record<string, string | number | undefined>>

/** Font size in figures, in units of the drawing; matches the page's style sheet. */
export const FONT_SIZE = 12
/** Font size of tick labels. */
export const TICK_FONT_SIZE = 11
/** Height of a line of text, including spacing. */
export const LINE_HEIGHT = 15

/**
 * Average character width of the widest common sans serif font (DejaVu Sans), so that text that fits by this estimate
 * also fits on the reader's machine.
 */
const CHARACTER_WIDTH = 0.58

/** Marks of points, as SVG paths centred on 0,0. */
export const SHAPES = {
  circle: 'M4,0A4,4,0,1,1,-4,0A4,4,0,1,1,4,0Z',
  square: 'M-3.4,-3.4H3.4V3.4H-3.4Z',
  triangle: 'M0,-4.8L4.6,3.2H-4.6Z',
  diamond: 'M0,-5.2L3.6,0L0,5.2L-3.6,0Z',
  cross: 'M-1.5,-4.5H1.5V-1.5H4.5V1.5H1.5V4.5H-1.5V1.5H-4.5V-1.5H-1.5Z',
  star: 'M0,-5.4L1.4,-1.9H5.1L2.2,0.5L3.2,4.4L0,2.2L-3.2,4.4L-2.2,0.5L-5.1,-1.9H-1.4Z',
  pentagon: 'M0,-4.6L4.4,-1.4L2.7,3.7H-2.7L-4.4,-1.4Z',
  wedge: 'M0,4.8L4.6,-3.2H-4.6Z',
} as const

const ESCAPES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' }

/** Escapes text for element content or a quoted attribute. */
export const escapeText = (text: string): string => text.replace(/[&<>"]/g, found => ESCAPES[found]!)

/** Formats a coordinate to a tenth of a unit. Finer steps are invisible. */
export const units = (value: number): string => String(Math.round(value * 10) / 10)

/** @param children - markup, inserted without escaping */
export function element(name: string, attributes: SvgAttributes, ...children: readonly string[]): string {
  const given = Object.entries(attributes)
    .filter((entry): entry is [string, string | number] => entry[1] !== undefined)
    .map(([key, value]) => ` ${key}="${typeof value === 'number' ? units(value) : escapeText(value)}"`)
    .join('')
  return children.length === 0 ? `<${name}${given}/>` : `<${name}${given}>${children.join('')}</${name}>`
}

export type TextAnchor = 'start' | 'middle' | 'end'

/** Draws one line of text at a point. @param anchor - which end of the text is at that point */
export function textAt(
  x: number,
  y: number,
  text: string,
  anchor: TextAnchor = 'start',
  className?: string,
): string {
  const attributes = { x, y, 'text-anchor': anchor === 'start' ? undefined : anchor, class: className }
  return element('text', attributes, escapeText(text))
}

export const line = (x1: number, y1: number, x2: number, y2: number, className: string): string =>
  element('line', { x1, y1, x2, y2, class: className })

/** @returns a generous estimate of the text's width, in drawing units */
export const textWidth = (text: string, fontSize: number = FONT_SIZE): number =>
  text.length * fontSize * CHARACTER_WIDTH

/** Breaks a text at its spaces into lines of at most `characters`, where words allow. */
export function wrap(text: string, characters: number): string[] {
  const lines: string[] = []
  let current = ''
  for (const word of text.split(' ')) {
    if (current !== '' && current.length + 1 + word.length > characters) {
      lines.push(current)
      current = word
    } else current = current === '' ? word : `${current} ${word}`
  }
  lines.push(current)
  return lines
}

/** A whole drawing, with a description for screen readers. */
interface Drawing {
  /** Unique in the page. */
  readonly id: string
  readonly title: string
  /** Alternative text for readers who cannot see the drawing. */
  readonly description: string
  readonly width: number
  readonly height: number
  readonly marks: readonly string[]
  /** True to be shown in its own size. By default it fills its container. */
  readonly isFixed?: boolean
}

export function drawing({ id, title, description, width, height, marks, isFixed }: Drawing): string {
  const attributes = {
    xmlns: 'http://www.w3.org/2000/svg',
    viewBox: `0 0 ${units(width)} ${units(height)}`,
    ...(isFixed && { width, height }),
    role: 'img',
    'aria-labelledby': `${id}-title ${id}-desc`,
    class: 'plot',
  }
  return element(
    'svg',
    attributes,
    element('title', { id: `${id}-title` }, escapeText(title)),
    element('desc', { id: `${id}-desc` }, escapeText(description)),
    ...marks,
  )
}
