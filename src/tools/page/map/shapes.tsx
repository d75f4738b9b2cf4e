/** The shapes of the map. Their properties are plain values, so that only those that change are drawn again. */
import type { VNode } from 'preact'
import type { OutlineNode } from '../../../node/watch/entries.ts'
import { linesPath } from '../../map/geometry.ts'
import { LINE_HEIGHT, type PlacedLabel, textStart } from '../../map/labels.ts'
import { type Cable, linkId, type MapLayout, nodeId } from '../../map/layout.ts'
import { flowClass } from '../canvas/flow.ts'
import { type CanvasPoint, type CanvasSize, clipped, NAME_MAX, narrowed } from '../canvas/geometry.ts'
import { Label } from '../canvas/label.tsx'
import { useSpot } from '../canvas/spots.ts'
import {
  type CableAppearance,
  KIND_TEXTS,
  type LabelLine,
  type LinkFault,
  type NodeAppearance,
} from './appearance.ts'

/** Paths in a square of 16 around the origin. */
const ICONS = {
  stack: 'M-7-7h14v4h-14zM-7 3h14v4h-14zM-3-3v6M3-3v6',
  linux: 'M-8-7h16v14h-16zM-4.5-3l3 3-3 3M1 3h4',
  switch: 'M-7-4h14M4-7l3 3-3 3M7 4h-14M-4 1l-3 3 3 3',
  dead: 'M-5-5l10 10M5-5l-10 10',
  paused: 'M-3-5v10M3-5v10',
  crown: 'M-6 4l-1-8 4 3 3-5 3 5 4-3-1 8z',
} as const

/** Marks on a cable. That of a one-way cut is an arrow that runs into a wall. */
const FAULT_ICONS: Readonly<Record<LinkFault, string | null>> = {
  none: null,
  impaired: 'M-6 0q3-7 6 0t6 0',
  cut: 'M-4-4l8 8M4-4l-8 8',
  'one-way': 'M-6 0h7M-2-3l3 3-3 3M4.5-4v8',
  parted: 'M-2.5-5v10M2.5-5v10',
}

const moveTo = ({ x, y }: CanvasPoint): string => `translate(${x} ${y})`

/** Attributes of a rectangle around the origin. */
const around = ({ width, height }: CanvasSize, grown = 0): object => ({
  x: -width / 2 - grown,
  y: -height / 2 - grown,
  width: width + 2 * grown,
  height: height + 2 * grown,
})

function Badge(props: { text: string; kind: string; y: number; hasCrown?: boolean }): VNode {
  const { kind, y, hasCrown = false } = props
  const text = clipped(props.text, 18)
  const width = text.length * 6.2 + (hasCrown ? 34 : 14)
  return (
    <g class={`badge ${kind}`} transform={moveTo({ x: 0, y })}>
      <rect {...around({ width, height: 17 })} rx="8.5" />
      {hasCrown && <path d={ICONS.crown} transform={`translate(${13 - width / 2} 0.5) scale(0.85)`} />}
      <Label x={hasCrown ? 8 : 0} y="3.8">
        {text}
      </Label>
    </g>
  )
}

export function NodeTile(
  props: NodeAppearance & { readonly node: OutlineNode; readonly layout: MapLayout },
): VNode {
  const { node, layout, state, role, leads, hasFailed, group, shortGroup, traffic, status, spoken } = props
  const { tile, isCompact } = layout
  const [id, left] = [nodeId(node.name), -tile.width / 2]
  const icon = state !== 'runs' ? ICONS[state] : isCompact && leads ? ICONS.crown : ICONS[node.kind]
  const isPlain = isCompact && icon === ICONS.stack
  const corner = node.kind === 'linux' ? 2 : isCompact ? 6 : 10
  const services =
    node.services.join(', ') || (node.kind === 'stack' ? node.addresses[0] : KIND_TEXTS[node.kind])
  return (
    <g
      class={`tile ${node.kind} ${state} ${leads ? 'leads' : ''} ${hasFailed ? 'failed' : ''}`}
      transform={moveTo(layout.positions.get(id)!)}
    >
      <rect {...useSpot(id, spoken)} {...around(tile, 5)} rx={corner + 4} />
      <rect class="body" {...around(tile)} rx={corner} />
      {!isPlain && (
        <path
          class="icon"
          d={icon}
          transform={`translate(${left + (isCompact ? 12 : 20)}) scale(${isCompact ? 0.65 : 1.1})`}
        />
      )}
      {isCompact ? (
        <Label class="name" x={isPlain ? 0 : 8} y="4.5">
          {clipped(node.name, NAME_MAX)}
        </Label>
      ) : (
        <>
          <Label
            class={node.name.length > 9 ? 'name long' : 'name'}
            x={left + 38}
            y="-6"
            {...narrowed(node.name, 12, tile.width - 44)}
          >
            {clipped(node.name, NAME_MAX)}
          </Label>
          <Label x={left + 38} y="7">
            {clipped(services ?? '', 15)}
          </Label>
          <Label class="status" x={left + 38} y="20">
            {status}
          </Label>
          {role !== '' && (
            <Badge text={role} kind={leads ? 'leading' : ''} y={-tile.height / 2 - 1} hasCrown={leads} />
          )}
        </>
      )}
      {group === '' && traffic !== '' && <Badge text={traffic} kind="impaired" y={tile.height / 2 + 4} />}
      {group !== '' && <Badge text={isCompact ? shortGroup : group} kind="parted" y={tile.height / 2 + 4} />}
    </g>
  )
}

export function CableLine(
  props: Pick<CableAppearance, 'fault' | 'isCutBack' | 'spoken'> & {
    readonly cable: Cable
    readonly isCompact: boolean
  },
): VNode {
  const { cable, isCompact, fault, isCutBack, spoken } = props
  const { from, to, middle } = cable
  const [start, end] = [
    -Math.hypot(middle.x - from.x, middle.y - from.y),
    Math.hypot(to.x - middle.x, to.y - middle.y),
  ]
  const reach = isCompact ? 8 : 11
  const degrees = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI
  const isMember = cable.nodes[1] === null

  const icon = isMember && fault !== 'parted' ? null : FAULT_ICONS[fault]
  return (
    <g class={`cable ${fault}`} transform={`${moveTo(middle)} rotate(${degrees})`}>
      <rect
        {...useSpot(cable.id, spoken)}
        x={start}
        y={-reach}
        width={end - start}
        height={2 * reach}
        rx="6"
      />
      {fault !== 'none' && <path class="wire" d={`M${start} 0H${end}`} />}
      {icon !== null && (
        <g
          class="sign"
          transform={`rotate(${fault === 'one-way' ? (isCutBack ? 180 : 0) : fault === 'parted' ? 0 : -degrees}) scale(${isCompact ? 0.7 : 1})`}
        >
          <circle r="10" />
          <path d={icon} />
        </g>
      )}
    </g>
  )
}

/**
 * The traffic of all cables, each direction on its right; a compact map has room only for the busier one.
 * One path for each level keeps the animation cheap.
 */
export function Traffic(props: {
  readonly appearances: readonly (CableAppearance & { readonly cable: Cable })[]
  readonly isCompact: boolean
}): VNode {
  const paths = new Map<number, string>()
  const add = (level: number, from: CanvasPoint, to: CanvasPoint): void => {
    if (level === 0) return
    const [dx, dy] = [to.x - from.x, to.y - from.y]
    const aside = (props.isCompact ? 0 : 4) / Math.hypot(dx, dy)
    paths.set(level, `${paths.get(level) ?? ''}M${from.x - dy * aside} ${from.y + dx * aside}l${dx} ${dy}`)
  }
  for (const { cable, forth, back } of props.appearances) {
    if (!props.isCompact || forth >= back) add(forth, cable.from, cable.to)
    if (!props.isCompact || forth < back) add(back, cable.to, cable.from)
  }
  return (
    <>
      {[...paths].sort().map(([level, path]) => (
        <path key={level} class={flowClass(level)} d={path} />
      ))}
    </>
  )
}

export function LinkLabel({
  placement,
  lines,
}: {
  readonly placement: PlacedLabel
  readonly lines: readonly LabelLine[]
}): VNode {
  const { x, y, anchor } = textStart(placement, lines.length)
  return (
    <g class="label" text-anchor={anchor}>
      <path d={linesPath(placement.leader)} />
      {lines.map(({ text, kind }, i) => (
        <Label key={i} class={`haloed ${kind}`} x={x} y={y + i * LINE_HEIGHT}>
          {text}
        </Label>
      ))}
    </g>
  )
}

interface SegmentProps {
  readonly name: string
  readonly layout: MapLayout
  readonly fault: LinkFault
  readonly spoken: string
}

export function SegmentPill({ name, layout, fault, spoken }: SegmentProps): VNode {
  const { segment, positions } = layout
  return (
    <g class={`segment ${fault}`} transform={moveTo(positions.get(linkId(name))!)}>
      <rect {...useSpot(linkId(name), spoken)} {...around(segment, 5)} rx="18" />
      <rect class="body" {...around(segment)} rx={segment.height / 2} />
      <Label class="name" y="4.5" {...(!layout.isCompact && narrowed(name, 9, segment.width - 8))}>
        {clipped(name, NAME_MAX)}
      </Label>
    </g>
  )
}
