/** Points, boxes and lines of a drawing, in pixels at normal type. */

export interface CanvasPoint {
  readonly x: number
  readonly y: number
}

export interface CanvasSize {
  readonly width: number
  readonly height: number
}

/** A box around its point. */
export type CentredBox = CanvasPoint & CanvasSize

export interface CanvasLine {
  readonly from: CanvasPoint
  readonly to: CanvasPoint
}

/** The largest scale at which a drawing fits into a frame. */
export const fitScale = (drawing: CanvasSize, frame: CanvasSize): number =>
  Math.min(frame.width / drawing.width, frame.height / drawing.height)

export const pointAlong = ({ from, to }: CanvasLine, share: number): CanvasPoint => ({
  x: from.x + (to.x - from.x) * share,
  y: from.y + (to.y - from.y) * share,
})

export const overlaps = (a: CentredBox, b: CentredBox): boolean =>
  2 * Math.abs(a.x - b.x) < a.width + b.width && 2 * Math.abs(a.y - b.y) < a.height + b.height

/** True unless an axis, or the line itself, separates the two. */
export function crosses({ from, to }: CanvasLine, box: CentredBox): boolean {
  const dx = to.x - from.x
  const dy = to.y - from.y
  return (
    Math.abs(from.x + to.x - 2 * box.x) < box.width + Math.abs(dx) &&
    Math.abs(from.y + to.y - 2 * box.y) < box.height + Math.abs(dy) &&
    2 * Math.abs((box.x - from.x) * dy - (box.y - from.y) * dx) <
      box.width * Math.abs(dy) + box.height * Math.abs(dx)
  )
}

/** The lines as an SVG path. */
export const linesPath = (lines: readonly CanvasLine[]): string =>
  lines
    .map(ends => `M${[ends.from, ends.to].map(({ x, y }) => `${Math.round(x)} ${Math.round(y)}`).join('L')}`)
    .join('')
