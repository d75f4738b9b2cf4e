/** A drawing that fits its panel, zooms and pans, and whose spots open cards by mouse or keyboard. */
import { signal, useSignal } from '@preact/signals'
import type { ComponentChildren, VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { type Camera, Lens } from './camera.ts'
import { type CanvasPoint, type CanvasSize, nextSpot, type Spot } from './geometry.ts'
import { elementOf, focusedSpot, openedSpot } from './spots.ts'

const NORMAL_TYPE_PX = 14
const ZOOM_STEP = 1.5
/** Distance from which a press is a drag and no click, in pixels. */
const DRAG_MIN = 5

const DIRECTIONS: Readonly<Record<string, CanvasPoint>> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
}
const ZOOMS: Readonly<Record<string, number>> = { '+': ZOOM_STEP, '=': ZOOM_STEP, '-': 1 / ZOOM_STEP, 0: 0 }

/** The room that a drawing has, and the size of the page's type, where 1 is normal. */
export const frame = signal({ width: 560, height: 400, type: 1 })

function measure(element: Element): void {
  const { clientWidth: width, clientHeight: height } = element
  const type = Number.parseFloat(getComputedStyle(element).fontSize) / NORMAL_TYPE_PX
  if (width > 0 && height > 0) frame.value = { width, height, type }
}

/** An element with `data-opens` is a further area of the spot that it names. */
function spotIdOf({ target }: Event): string | null {
  const data = (target as Element).closest<SVGElement>('[data-spot], [data-opens]')?.dataset
  return data?.['spot'] ?? data?.['opens'] ?? null
}

interface CanvasProps {
  readonly label: string
  readonly size: CanvasSize
  readonly spots: readonly Spot[]
  /** Tells a new user what can be clicked. */
  readonly hint: string
  /** Moving shapes. They get a layer of their own, so that the drawing is not painted again for each step. */
  readonly backdrop?: VNode
  readonly children: ComponentChildren
}

export function Canvas({ label, size, spots, hint, backdrop, children }: CanvasProps): VNode {
  const holder = useRef<HTMLDivElement>(null)
  const press = useRef<{ at: CanvasPoint; camera: Camera; isDrag: boolean } | null>(null)
  /** Null while the whole drawing is shown. */
  const chosen = useSignal<Camera | null>(null)
  const lens = new Lens(size, frame.value, frame.value.type)
  const camera = lens.bounded(chosen.value ?? lens.whole)
  const moveCamera = (to: Camera): void =>
    void (chosen.value = to.scale > lens.whole.scale * 1.001 ? to : null)
  const zoom = (factor: number, fixed?: CanvasPoint): void => moveCamera(lens.zoomed(camera, factor, fixed))
  const isMeasured = useMeasured(holder)
  const onFocusIn = useFocus(spots)

  function onWheel(event: WheelEvent): void {
    // In a narrow window the wheel has to scroll the page.
    if (!event.ctrlKey && document.documentElement.scrollHeight > innerHeight) return
    event.preventDefault()
    const { left, top, width, height } = holder.current!.getBoundingClientRect()
    const fixed = { x: event.clientX - left - width / 2, y: event.clientY - top - height / 2 }
    zoom(ZOOM_STEP ** Math.max(-0.5, Math.min(0.5, -event.deltaY / 100)), fixed)
  }

  function onPointerMove(event: PointerEvent): void {
    const start = press.current
    if (start === null || event.buttons !== 1 || chosen.value === null) return
    const [dx, dy] = [event.clientX - start.at.x, event.clientY - start.at.y]
    if (!(start.isDrag ||= Math.hypot(dx, dy) > DRAG_MIN)) return
    const { x, y, scale } = start.camera
    moveCamera(lens.bounded({ x: x - dx / scale, y: y - dy / scale, scale }))
  }

  function onClick(event: MouseEvent): void {
    const id = spotIdOf(event)
    if (!press.current?.isDrag) openedSpot.value = id === openedSpot.value ? null : id
    press.current = null
  }

  return (
    <>
      {/* Chromium makes a tab stop of any SVG element that listens for the focus. */}
      <div class="canvas" ref={holder} onFocusIn={onFocusIn}>
        {backdrop && (
          <svg class="backdrop" aria-hidden="true" viewBox={lens.viewBox(camera)}>
            {backdrop}
          </svg>
        )}
        {/* biome-ignore lint/a11y/useSemanticElements: SVG has no fieldset */}
        <svg
          role="group"
          aria-label={`${label}. Arrow keys move, with Shift through everything in turn. Enter opens.`}
          class={chosen.value === null ? '' : 'zoomed'}
          viewBox={lens.viewBox(camera)}
          onPointerDown={event =>
            (press.current = { at: { x: event.clientX, y: event.clientY }, camera, isDrag: false })
          }
          onKeyDown={event => stepByKey(event, spots, lens, camera, moveCamera)}
          onWheel={onWheel}
          onPointerMove={onPointerMove}
          onClick={onClick}
        >
          {isMeasured && children}
        </svg>
      </div>
      <Foot hint={hint} isZoomed={chosen.value !== null} zoom={zoom} />
    </>
  )
}

/** The drawing waits for its scale, since another one would lay out all of its texts again. */
function useMeasured(holder: { readonly current: HTMLDivElement | null }): boolean {
  const isMeasured = useSignal(false)
  useLayoutEffect(() => {
    const element = holder.current!
    const observer = new ResizeObserver(() => measure(element))
    observer.observe(element)
    measure(element)
    isMeasured.value = true
    return () => {
      observer.disconnect()
      openedSpot.value = null
    }
  }, [])
  return isMeasured.value
}

/** A spot may vanish, as a module that was removed does. The keyboard then goes on at the nearest one. */
function useFocus(spots: readonly Spot[]): (event: FocusEvent) => void {
  const last = useRef<Spot | undefined>(undefined)
  useLayoutEffect(() => {
    const has = (id: string | null): boolean => spots.some(spot => spot.id === id)
    const gone = last.current
    if (!has(focusedSpot.peek())) {
      const distance = ({ x, y }: Spot): number => (gone ? Math.hypot(x - gone.x, y - gone.y) : 0)
      focusedSpot.value = spots.toSorted((a, b) => distance(a) - distance(b))[0]?.id ?? null
      if (gone && document.activeElement === document.body)
        elementOf(focusedSpot.peek())?.focus({ preventScroll: true })
    }
    if (!has(openedSpot.peek())) openedSpot.value = null
  }, [spots])
  return event => {
    last.current = spots.find(({ id }) => id === spotIdOf(event))
    if (last.current !== undefined) focusedSpot.value = last.current.id
  }
}

interface FootProps extends Pick<CanvasProps, 'hint'> {
  readonly isZoomed: boolean
  readonly zoom: (factor: number) => void
}

function Foot({ hint, isZoomed, zoom }: FootProps): VNode {
  return (
    <div class="canvas-foot">
      <span class="hint">{hint}</span>
      <span class="group last">
        <button type="button" aria-label="Zoom out" disabled={!isZoomed} onClick={() => zoom(1 / ZOOM_STEP)}>
          −
        </button>
        <button type="button" aria-label="Zoom in" onClick={() => zoom(ZOOM_STEP)}>
          +
        </button>
        <button type="button" disabled={!isZoomed} onClick={() => zoom(0)}>
          Fit
        </button>
      </span>
    </div>
  )
}

function stepByKey(
  event: KeyboardEvent,
  spots: readonly Spot[],
  lens: Lens,
  camera: Camera,
  moveCamera: (to: Camera) => void,
): void {
  const at = spots.findIndex(({ id }) => id === spotIdOf(event))
  const [from, direction, factor] = [spots[at], DIRECTIONS[event.key], ZOOMS[event.key]]
  if (from === undefined || event.ctrlKey || event.metaKey || event.altKey) return
  if (direction !== undefined) {
    const inOrder = spots.at((at + direction.x + direction.y) % spots.length)!
    const to = event.shiftKey ? inOrder : nextSpot(spots, from, direction)
    elementOf(to.id)?.focus({ preventScroll: true })
    moveCamera(lens.showing(camera, to))
  } else if (factor !== undefined) moveCamera(lens.showing(lens.zoomed(camera, factor), from))
  else if (event.key === 'Enter' || event.key === ' ') openedSpot.value = from.id
  else return
  event.preventDefault()
  event.stopPropagation()
}
