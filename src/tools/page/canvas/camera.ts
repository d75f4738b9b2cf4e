/** The part of a drawing that is in view. */
import { type CanvasPoint, type CanvasSize, fitScale } from './geometry.ts'

/** Largest scale of a drawing that fits, and of one that is zoomed, as multiples of the type's size. */
const [FITTED_MAX, ZOOMED_MAX] = [1.4, 3]
/** Distance from the edge within which a spot counts as out of view, in pixels of the screen. */
const EDGE = 30

/** `x` and `y` are the point of the drawing that lies in the middle. */
export interface Camera extends CanvasPoint {
  readonly scale: number
}

export class Lens {
  /** The camera that shows all. */
  readonly whole: Camera
  private readonly drawing: CanvasSize
  private readonly frame: CanvasSize
  private readonly scaleMax: number

  /** @param type - size of the page's type; 1 is normal */
  constructor(drawing: CanvasSize, frame: CanvasSize, type: number) {
    const scale = Math.min(fitScale(drawing, frame), FITTED_MAX * type)
    this.whole = { x: drawing.width / 2, y: drawing.height / 2, scale }
    this.drawing = drawing
    this.frame = frame
    this.scaleMax = ZOOMED_MAX * type
  }

  /** Keeps the drawing in view. */
  bounded({ x, y, scale }: Camera): Camera {
    scale = Math.max(this.whole.scale, Math.min(this.scaleMax, scale))
    const within = (at: number, side: 'width' | 'height'): number => {
      const half = Math.min(this.frame[side] / scale, this.drawing[side]) / 2
      return Math.max(half, Math.min(this.drawing[side] - half, at))
    }
    return { x: within(x, 'width'), y: within(y, 'height'), scale }
  }

  /** @param fixed - the place that stays where it is, in pixels from the middle of the frame */
  zoomed(camera: Camera, factor: number, fixed: CanvasPoint = { x: 0, y: 0 }): Camera {
    const { scale } = this.bounded({ ...camera, scale: camera.scale * factor })
    const shift = 1 / camera.scale - 1 / scale
    return this.bounded({ x: camera.x + fixed.x * shift, y: camera.y + fixed.y * shift, scale })
  }

  /** Moves to a point, unless it is in view. */
  showing(camera: Camera, { x, y }: CanvasPoint): Camera {
    const isInView =
      Math.abs(x - camera.x) * camera.scale < this.frame.width / 2 - EDGE &&
      Math.abs(y - camera.y) * camera.scale < this.frame.height / 2 - EDGE
    return isInView ? camera : this.bounded({ x, y, scale: camera.scale })
  }

  viewBox({ x, y, scale }: Camera): string {
    const [width, height] = [this.frame.width / scale, this.frame.height / scale]
    return `${x - width / 2} ${y - height / 2} ${width} ${height}`
  }
}
