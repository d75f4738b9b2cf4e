/** The map: nodes and links, with their state and traffic at the page's moment. */
import { computed } from '@preact/signals'
import type { VNode } from 'preact'
import { linesPath } from '../../map/geometry.ts'
import { linkId, nodeId } from '../../map/layout.ts'
import type { Moment } from '../../timeline/api-types.ts'
import { Canvas, frame } from '../canvas/canvas.tsx'
import type { Spot } from '../canvas/geometry.ts'
import { openedSpot } from '../canvas/spots.ts'
import { counted } from '../format.ts'
import { CaptureBar } from '../plumbing/capture.tsx'
import { isMoving, lab, now } from '../state.ts'
import { cableAppearance, faultOf, linkStateText, nodeAppearance, stateLines } from './appearance.ts'
import { LinkCard, NodeCard } from './cards.tsx'
import { isCrowdedLab, LabelledMap } from './labelled.ts'
import { CableLine, LinkLabel, NodeTile, SegmentPill, Traffic } from './shapes.tsx'

/** Speed of the dots on a crowded map, in pixels per second, and the distance after which they repeat. */
const [CROWDED_SPEED, FLOW_PERIOD] = [10, 32]

const { outline } = lab
const isCrowded = isCrowdedLab(outline)
const segments = outline.links.filter(
  ({ kind, ends }) => ends.length > 0 && (kind === 'segment' || ends.length !== 2),
)

/** Changes with the window and the type, and not when a notice or a capture takes some of the frame's height. */
const windowSize = computed(() => `${frame.value.width} ${frame.value.type} ${innerHeight}`)
/** Few shapes of the frame, so that the nodes stay in their places while it changes a little. */
const aspect = computed(() => {
  void windowSize.value
  const exact = frame.peek().width / frame.peek().height
  return exact < 1.15 ? 1 : exact < 1.5 ? 1.3 : exact < 2 ? 1.7 : 2.5
})
const map = computed(() => new LabelledMap(outline, aspect.value))
const cableAppearances = computed(() => {
  const moment = now.value?.moment
  const links = isCrowded ? null : outline.links
  return moment
    ? map.value.layout.cables.map(cable => ({ id: cable.id, ...cableAppearance(cable, moment, links) }))
    : []
})
const labels = computed(() => {
  const notes = segments.map(link => {
    const state = now.value?.moment.links[link.name]
    return { id: linkId(link.name), lines: stateLines(faultOf(link, state), state) }
  })
  return [...cableAppearances.value, ...notes].filter(({ lines }) => lines.length > 0)
})
const layout = computed(() => map.value.fit(labels.value))
const spots = computed((): Spot[] => [
  ...[...layout.value.positions].map(([id, position]) => ({ id, ...position })),
  ...layout.value.cables.map(cable => ({ id: cable.id, ...cable.middle })),
])
const looks = computed(() =>
  cableAppearances.value.map((appearance, i) => ({ ...appearance, cable: layout.value.cables[i]! })),
)
const hint = computed(() =>
  now.value?.abilities?.actions.length
    ? 'Click a link to cut or slow it, a node to kill it or to look inside.'
    : 'Click a node or a link for its details.',
)

function Drawing({ moment }: { readonly moment: Moment }): VNode {
  const { trunks, isCompact } = layout.value
  const sound = looks.value.flatMap(({ fault, cable }) => (fault === 'none' ? cable : []))
  const faults = new Map(segments.map(link => [linkId(link.name), faultOf(link, moment.links[link.name])]))
  return (
    <g class={isCompact ? 'compact' : ''}>
      {[...trunks].map(([hub, bars]) => (
        <g key={hub} class={`trunk ${faults.get(hub) ?? ''}`} data-opens={hub}>
          <path class="reach" d={linesPath(bars)} />
          <path class="wire" d={linesPath(bars)} />
        </g>
      ))}
      <path class="cable wire" d={linesPath(sound)} />
      {looks.value.map(({ cable, fault, isCutBack, spoken }) => (
        <CableLine
          key={cable.id}
          cable={cable}
          fault={fault}
          isCutBack={isCutBack}
          spoken={spoken}
          isCompact={isCompact}
        />
      ))}
      {segments.map(({ name }) => {
        const state = moment.links[name]
        const spoken = `segment ${name}, ${linkStateText(state)}`
        return (
          <SegmentPill
            key={name}
            name={name}
            spoken={spoken}
            layout={layout.value}
            fault={faults.get(linkId(name))!}
          />
        )
      })}
      {outline.nodes.map(node => (
        <NodeTile
          key={node.name}
          node={node}
          layout={layout.value}
          {...nodeAppearance(node, moment)}
          {...(isCompact && { status: '' })}
        />
      ))}
      {labels.value.map(({ id, lines }) => (
        <LinkLabel key={`label ${id}`} placement={layout.value.labels.get(id)!} lines={lines} />
      ))}
    </g>
  )
}

function OpenedCard({ id, moment }: { readonly id: string; readonly moment: Moment }): VNode | null {
  const node = outline.nodes.find(({ name }) => nodeId(name) === id)
  if (node !== undefined) return <NodeCard node={node} moment={moment} />
  const cable = layout.value.cables.find(one => one.id === id)
  const link = cable?.link ?? outline.links.find(({ name }) => linkId(name) === id)
  const member = cable?.nodes[1] === null ? cable.nodes[0] : null
  return link === undefined ? null : <LinkCard link={link} member={member} moment={moment} />
}

/** "4 nodes, 1 dead" */
function summaryOf({ nodes }: Moment): string {
  const count = (wanted: string): number =>
    Object.values(nodes).filter(({ state }) => state === wanted).length
  const faults = ['paused', 'dead'].flatMap(state => (count(state) > 0 ? `${count(state)} ${state}` : []))
  return [counted(outline.nodes.length, 'node'), ...faults].join(', ')
}

export function LabMap(): VNode {
  const [moment, opened] = [now.value?.moment, openedSpot.value]
  // An animation would paint all dots again and again, so those of a crowded map step with the lab's time.
  const flown = { '--flown': `${-(((moment?.seconds ?? 0) * CROWDED_SPEED) % FLOW_PERIOD)}` }
  const traffic = (
    <g {...(isCrowded ? { class: 'crowded', style: flown } : { class: isMoving.value ? 'moves' : '' })}>
      <Traffic appearances={looks.value} isCompact={layout.value.isCompact} />
    </g>
  )
  return (
    <section class="panel map" aria-label="Map">
      <div class="bar">
        <h2>Map</h2>
        <span class="aside">{moment && summaryOf(moment)}</span>
      </div>
      <Canvas
        label="Nodes and links"
        size={layout.value}
        spots={spots.value}
        hint={hint.value}
        backdrop={traffic}
      >
        {moment && <Drawing moment={moment} />}
      </Canvas>
      {moment && opened !== null && <OpenedCard key={opened} id={opened} moment={moment} />}
      <CaptureBar />
    </section>
  )
}
