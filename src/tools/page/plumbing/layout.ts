/**
 * The plumbing of a node as lectures on STREAMS draw it: heads on top, multiplexors as wide boxes, drivers at the
 * bottom. A pure function without DOM, so that the documents can use it too.
 */
import type { PlumbingInstance, PlumbingStream } from '../../../node/watch/entries.ts'
import type { CanvasPoint, CanvasSize } from '../canvas/geometry.ts'

export const BOX: CanvasSize = { width: 104, height: 46 }
const COLUMN = BOX.width + 10
/** Length of a joint, unless it has to span the modules of another stream. */
const JOINT = 36
const ROW = BOX.height + JOINT
const MARGIN = 12

/** Most columns above one multiplexor, and below one. Further streams share the last column. */
const [UPPER_MAX, LOWER_MAX] = [3, 5]

/** An instance, with a key that finds it again in the plumbing of another moment. */
export interface KeyedInstance extends PlumbingInstance {
  readonly key: string
}

export interface KeyedStream extends PlumbingStream {
  /** Its name, with a number if an earlier stream has the same. */
  readonly key: string
  readonly instances: readonly KeyedInstance[]
}

/** `x` and `y` are its middle. */
export interface PlumbingBox extends CanvasPoint, CanvasSize {
  readonly id: string
  /** `more`: the heads or drivers of several streams. */
  readonly kind: PlumbingInstance['kind'] | 'multiplexor' | 'more'
  readonly title: string
  /** The streams that it belongs to. For a multiplexor, its control stream if it has one. */
  readonly streams: readonly KeyedStream[]
  /** The instances whose queues and copies it shows. A multiplexor has one on each of its streams. */
  readonly instances: readonly KeyedInstance[]
}

/** Two pipes between two boxes, from `top` down to `bottom`. */
export interface PlumbingJoint extends CanvasPoint {
  readonly id: string
  readonly top: number
  readonly bottom: number
  /** Null if it stands for several streams. */
  readonly stream: KeyedStream | null
  /** The instances at its ends: one of each stream. */
  readonly above: readonly KeyedInstance[]
  readonly below: readonly KeyedInstance[]
}

export interface PlumbingLayout extends CanvasSize {
  readonly boxes: readonly PlumbingBox[]
  readonly joints: readonly PlumbingJoint[]
}

/** Messages that passed the ends of a stream while it was watched. */
const trafficOf = ({ instances }: PlumbingStream): number =>
  instances[0]!.read.messages + instances.at(-1)!.write.messages

/** The streams of one column: one, or several that are collapsed. */
type Column = readonly KeyedStream[]

export function withKeys(streams: readonly PlumbingStream[]): KeyedStream[] {
  const seen = new Map<string, number>()
  return streams.map(stream => {
    const count = (seen.get(stream.name) ?? 0) + 1
    seen.set(stream.name, count)
    const key = count === 1 ? stream.name : `${stream.name} #${count}`
    return {
      ...stream,
      key,
      instances: stream.instances.map((one, i) => ({
        ...one,
        key: `${key} ${i && one.kind === 'driver' ? 'driver' : one.label}`,
      })),
    }
  })
}

const driverOf = ({ instances }: KeyedStream): KeyedInstance => instances.at(-1)!
const modulesOf = (column: Column): readonly KeyedInstance[] =>
  column.length === 1 ? column[0]!.instances.slice(1, -1) : []
const rowsOf = (columns: readonly Column[]): number =>
  Math.max(0, ...columns.map(one => modulesOf(one).length))

/** Collapses the streams that do not fit. The chosen one stays, then the busiest, then those with modules. */
function columnsOf(streams: readonly KeyedStream[], most: number, chosen: string | null): Column[] {
  // The logarithm keeps streams with similar traffic from changing places all the time.
  const rank = (stream: KeyedStream): number =>
    stream.key === chosen
      ? 1_000
      : 2 * Math.ceil(Math.log2(1 + trafficOf(stream))) + Number(stream.instances.length > 2)
  // Idle heads without modules show nothing, so they make room even if they would fit.
  const worthy = streams.filter(stream => stream.under !== null || rank(stream) > 0)
  if (streams.length <= Math.min(most, worthy.length + 1)) return streams.map(stream => [stream])
  const kept = new Set(worthy.sort((a, b) => rank(b) - rank(a)).slice(0, most - 1))
  return [...streams.filter(one => kept.has(one)).map(one => [one]), streams.filter(one => !kept.has(one))]
}

/** The middle of one of `count` columns below a box. */
const spread = ({ x, width }: PlumbingBox, index: number, count: number): number =>
  x + (index - (count - 1) / 2) * ((width + COLUMN - BOX.width) / count)

/** Draws from left to right. Each multiplexor lies below its upper streams. */
class Sheet {
  readonly boxes: PlumbingBox[] = []
  readonly joints: PlumbingJoint[] = []
  private readonly streams: readonly KeyedStream[]
  private readonly chosen: string | null
  private readonly undrawn: Set<KeyedStream>
  private readonly undrawnMultiplexors: Set<string>
  private left = 0

  constructor(streams: readonly KeyedStream[], chosen: string | null) {
    this.streams = streams
    this.chosen = chosen
    this.undrawn = new Set(streams)
    const all = new Set(streams.flatMap(({ under, over }) => [under ?? [], over ?? []].flat()))
    this.undrawnMultiplexors = new Set(all)
    // A link whose driver is a multiplexor stays among the links. Its lower links are drawn beside them.
    const isLowest = (name: string): boolean =>
      !streams.some(one => one.under === name && one.over !== null && all.has(driverOf(one).module))
    for (const name of [...all].filter(isLowest)) this.addLowest(name)
    for (const column of columnsOf([...this.undrawn], UPPER_MAX, chosen)) {
      const x = this.takeColumn()
      this.addColumn(column, x, 0, (rowsOf([column]) + 1) * ROW)
      this.addEnd(column, 0, x, 0)
      this.addEnd(column, -1, x, (rowsOf([column]) + 1) * ROW)
    }
  }

  private takeColumn(): number {
    this.left += COLUMN
    return this.left - COLUMN / 2
  }

  private take(wanted: (stream: KeyedStream) => boolean): KeyedStream[] {
    const taken = [...this.undrawn].filter(wanted)
    for (const stream of taken) this.undrawn.delete(stream)
    return taken
  }

  /** A multiplexor with all above it, and the links below it. */
  private addLowest(name: string): void {
    const links = columnsOf(
      this.take(({ under }) => under === name),
      LOWER_MAX,
      this.chosen,
    )
    const box = this.addMultiplexor(name, 0, links.length)
    const bottom = (rowsOf(links) + 1) * ROW
    for (const [i, column] of links.entries()) {
      const at = spread(box, i, links.length)
      this.addColumn(column, at, 0, bottom)
      this.addEnd(column, -1, at, bottom)
    }
  }

  private addMultiplexor(name: string, y: number, columnsMin: number): PlumbingBox {
    this.undrawnMultiplexors.delete(name)
    const start = this.left
    const isAbove = (stream: KeyedStream): boolean => driverOf(stream).module === name
    const uppers = this.streams.filter(isAbove)
    // The control stream carries no data. Its driver has the multiplexor's counters.
    const control = [`${name}-control`, name]
      .flatMap(key => uppers.find(one => one.key === key) ?? [])
      .slice(0, 1)
    this.take(stream => stream === control[0] && stream.instances.length === 2)
    const middles = this.take(stream => isAbove(stream) && this.undrawnMultiplexors.has(stream.under ?? ''))
    const above = new Set(middles.map(({ under }) => under!))
    for (const one of above) this.undrawnMultiplexors.delete(one)
    const heads = columnsOf(
      this.take(stream => isAbove(stream) && stream.under === null),
      UPPER_MAX,
      this.chosen,
    )
    const top = y - (rowsOf([...middles.map(one => [one]), ...heads]) + 1) * ROW
    for (const one of above) {
      // Several streams lead to one multiplexor where links share a lower link.
      const columns = columnsOf(
        middles.filter(({ under }) => under === one),
        LOWER_MAX,
        this.chosen,
      )
      const box = this.addMultiplexor(one, top, columns.length)
      for (const [i, column] of columns.entries())
        this.addColumn(column, spread(box, i, columns.length), top, y)
    }
    for (const column of heads) {
      const x = this.takeColumn()
      this.addColumn(column, x, top, y)
      this.addEnd(column, 0, x, top)
    }
    this.left = Math.max(this.left, start + columnsMin * COLUMN)
    const lowers = this.streams.flatMap(({ under, instances }) => (under === name ? instances[0]! : []))
    const box: PlumbingBox = {
      id: `multiplexor ${name}`,
      kind: 'multiplexor',
      title: name,
      streams: control,
      x: (start + this.left) / 2,
      y,
      width: this.left - start - COLUMN + BOX.width,
      height: BOX.height,
      instances: [...uppers.map(driverOf), ...lowers],
    }
    this.boxes.push(box)
    return box
  }

  /** The head or the driver of a column. */
  private addEnd(column: Column, end: 0 | -1, x: number, y: number): void {
    const instances = column.map(stream => stream.instances.at(end)!)
    const { key, kind, label } = instances[0]!
    const named =
      column.length === 1
        ? { id: `box ${key}`, kind, title: label }
        : {
            id: `more ${end} ${column[0]!.under} ${driverOf(column[0]!).module}`,
            kind: 'more' as const,
            title: `${column.length} streams`,
          }
    this.boxes.push({ ...named, ...BOX, x, y, streams: column, instances })
  }

  /** The modules and joints between two boxes, whose middles are at `top` and `bottom`. */
  private addColumn(column: Column, x: number, top: number, bottom: number): void {
    const modules = modulesOf(column)
    const stream = column.length === 1 ? column[0]! : null
    const ends = (end: 0 | -1): KeyedInstance[] => column.map(({ instances }) => instances.at(end)!)
    const levels = [ends(0), ...modules.map(one => [one]), ends(-1)]
    for (const [i, above] of levels.slice(0, -1).entries()) {
      const [from, to] = [top + i * ROW, i === modules.length ? bottom : top + (i + 1) * ROW]
      const { key, label } = above[0]!
      if (i > 0)
        this.boxes.push({
          id: `box ${key}`,
          kind: 'module',
          title: label,
          ...BOX,
          x,
          y: from,
          streams: column,
          instances: above,
        })
      const ys = { y: (from + to) / 2, top: from + BOX.height / 2, bottom: to - BOX.height / 2 }
      this.joints.push({ id: `joint ${key}`, x, ...ys, stream, above, below: levels[i + 1]! })
    }
  }
}

/** @param chosen - key of a stream that is not to be collapsed */
export function layOutPlumbing(
  streams: readonly PlumbingStream[],
  chosen: string | null = null,
): PlumbingLayout {
  const { boxes, joints } = new Sheet(
    withKeys(streams.filter(({ instances }) => instances.length > 1)),
    chosen,
  )
  const down = MARGIN + BOX.height / 2 - Math.min(0, ...boxes.map(({ y }) => y))
  return {
    width: Math.max(COLUMN, ...boxes.map(({ x, width }) => x + width / 2)) + MARGIN * 2,
    height: Math.max(0, ...boxes.map(({ y }) => y)) + down + BOX.height / 2 + MARGIN,
    boxes: boxes.map(box => ({ ...box, x: box.x + MARGIN, y: box.y + down })),
    joints: joints.map(one => ({
      ...one,
      x: one.x + MARGIN,
      y: one.y + down,
      top: one.top + down,
      bottom: one.bottom + down,
    })),
  }
}
