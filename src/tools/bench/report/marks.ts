/** Plot styles of the arms. Each has a shape, fill and dash pattern, so that they differ even without colour. */
import { element, SHAPES, units } from '../../plot/svg.ts'

export interface Style {
  /**
   * Colour index in the style sheet: blue for zero-copy arms, red for copying, green for an extra process, grey for
   * third-party.
   */
  readonly tone: 0 | 1 | 2 | 3
  readonly shape: keyof typeof SHAPES
  /** Drawn as an outline. */
  readonly hollow: boolean
  /** The line's `stroke-dasharray`. Undefined for a solid line. */
  readonly dash: string | undefined
}

const style = (
  tone: Style['tone'],
  shape: Style['shape'],
  filling: 'full' | 'hollow' = 'full',
  dash?: string,
): Style => ({ tone, shape, hollow: filling === 'hollow', dash })

const FINE = '2 3'
const WIDE = '6 3'
export const PLAIN = style(0, 'circle')

const STYLES: Readonly<Record<string, Style>> = {
  write: style(1, 'triangle'),
  sendOwned: style(0, 'circle', 'hollow', WIDE),
  a: style(2, 'square'),
  b: style(2, 'square', 'hollow', WIDE),
  c: style(1, 'triangle'),
  d: style(1, 'triangle', 'hollow', WIDE),
  e: style(0, 'circle', 'hollow', FINE),
  f: style(0, 'diamond', 'hollow', WIDE),
  p: style(0, 'cross', 'hollow'),
  q: style(1, 'star', 'full', WIDE),
  g: PLAIN,
  h: style(1, 'diamond', 'full', FINE),
  i: style(1, 'pentagon', 'full', FINE),
  'read-write': style(1, 'pentagon', 'hollow', WIDE),
  own: style(2, 'wedge', 'hollow', WIDE),
  kernel: style(3, 'cross'),
  nodenet: style(3, 'star', 'hollow', WIDE),
  rawtun: style(3, 'wedge', 'full', FINE),
}

/** The style of an arm; a plain one for any id without its own. */
export const styleOf = (id: string): Style => STYLES[id] ?? PLAIN

/** Eight different styles. The first is grey, for the yardstick. */
export const nthStyle = (n: number): Style =>
  styleOf(['kernel', 'g', 'c', 'a', 'nodenet', 'f', 'd', 'own'][n]!)

/** A mark at a point. */
export const mark = (x: number, y: number, { tone, shape, hollow }: Style): string =>
  element('path', {
    d: SHAPES[shape],
    transform: `translate(${units(x)},${units(y)})`,
    class: `mark t${tone}${hollow ? ' hollow' : ''}`,
  })
