/** The plumbing of one node at the page's moment. */

import { computed, signal } from '@preact/signals'
import type { VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { failureName } from '../../../node/base/failed-module.ts'
import { failureHint, formatFailure } from '../../../node/base/failure-words.ts'
import { nodeId } from '../../map/layout.ts'
import type { PlumbingReply } from '../../timeline/api-types.ts'
import { isKernelNode, isLab } from '../../timeline/outline-capabilities.ts'
import { Canvas } from '../canvas/canvas.tsx'
import type { Spot } from '../canvas/geometry.ts'
import { closeCard, elementOf, focusedSpot, openedSpot } from '../canvas/spots.ts'
import { counted } from '../format.ts'
import { answerTo } from '../server.ts'
import { isMoving, isRunning, lab, now, POLL_MS, plumbed, selected } from '../state.ts'
import { CaptureBar } from './capture.tsx'
import { BoxCard, JointCard } from './cards.tsx'
import { Counters } from './counters.tsx'
import { layOutPlumbing } from './layout.ts'
import { copiesText, PlumbingMeter } from './meter.ts'
import { Box, FailedAtJoint, JointKnob, Pipes } from './shapes.tsx'

const answer = answerTo<PlumbingReply>(
  'plumbing',
  () => (plumbed.value === null ? null : { node: plumbed.value, at: selected.value ?? undefined }),
  () => (selected.value === null ? POLL_MS : null),
)

/** Key of the stream that the user chose last. It is not collapsed. */
const chosen = signal<string | null>(null)

/** Null while there is nothing to draw. The answer for the former node stays until that for the new one comes. */
const shown = computed(() => {
  const { now: entry = null, before = null } = answer.value ?? {}
  if (entry === null || entry.node !== plumbed.value) return null
  const layout = layOutPlumbing(entry.streams, chosen.value)
  const knobs = layout.joints.filter(({ stream }) => stream !== null)
  const spots: Spot[] = [...layout.boxes, ...knobs].sort((a, b) => a.y - b.y || a.x - b.x)
  return { entry, layout, knobs, spots, meter: new PlumbingMeter(entry, before) }
})

function choose(key: string): void {
  closeCard()
  chosen.value = key
}

function backToMap(node: string): void {
  plumbed.value = null
  focusedSpot.value = nodeId(node)
  requestAnimationFrame(() => elementOf(nodeId(node))?.focus({ preventScroll: true }))
}

function absenceText(node: string, isDead: boolean): string {
  if (isDead) return `${node} is dead, so it has no streams. Start it on the map.`
  if (now.value?.code?.state === 'stopped') return 'The plumbing appears when the lab runs.'
  if ((isRunning.value || now.value?.code?.state === 'starts') && selected.value === null)
    return `Waiting for the plumbing of ${node}…`
  return `The plumbing of ${node} was not watched at this moment. Select a later event, or look at a lab that runs.`
}

function Drawing({
  node,
  view,
}: {
  readonly node: string
  readonly view: NonNullable<typeof shown.value>
}): VNode {
  const { entry, layout, knobs, spots, meter } = view
  const { failedModules = [] } = entry
  const code = now.value?.code
  const target = isLab(lab.outline) ? `${lab.outline.name}/${node}` : node
  // A change names its place by a label, which may have moved to another module since the selected event.
  const canPlumb = selected.value === null && (now.value?.abilities?.canPlumb ?? false)
  const moves = isMoving.value && now.value?.moment.nodes[node]?.state === 'runs'
  const box = layout.boxes.find(({ id }) => id === openedSpot.value)
  const joint = knobs.find(({ id }) => id === openedSpot.value)
  // A stream must not be collapsed while the user works on it.
  const worked =
    joint?.stream ?? (box?.kind === 'more' || box?.kind === 'multiplexor' ? undefined : box?.streams[0])
  useLayoutEffect(() => {
    if (worked !== undefined) chosen.value = worked.key
  }, [worked?.key])
  const hint = `Click a box for its counters${canPlumb ? ', a + to push a module or to capture' : ''}.`
  return (
    <>
      <Canvas label={`Streams of ${node}`} size={layout} spots={spots} hint={hint}>
        <g class={moves ? 'moves' : ''}>
          {layout.joints.map(one => (
            <Pipes key={`pipes ${one.id}`} joint={one} meter={meter} />
          ))}
          {layout.boxes.map(one => (
            <Box key={one.id} box={one} meter={meter} />
          ))}
          {knobs.map(one => (
            <JointKnob key={one.id} joint={one} canPush={canPlumb} />
          ))}
          {knobs.map(one => (
            <FailedAtJoint key={`failed ${one.id}`} joint={one} failures={failedModules} />
          ))}
        </g>
      </Canvas>
      {box && (
        <BoxCard key={box.id} node={node} meter={meter} canPlumb={canPlumb} box={box} choose={choose} />
      )}
      {joint && (
        <JointCard
          key={joint.id}
          node={node}
          meter={meter}
          canPlumb={canPlumb}
          joint={joint}
          modules={entry.modules}
        />
      )}
      {code !== undefined && <Counters entry={entry} meter={meter} file={code.file} />}
      {failedModules.length > 0 && code?.mistake == null && (
        <ul class="failures" aria-label="Failed modules">
          {failedModules.map(one => (
            <li key={failureName(one)}>
              <b>{formatFailure(one)}</b>
              {failureHint(one, target)}
            </li>
          ))}
        </ul>
      )}
      <p class="totals">
        <span>
          Copied since its start: <b>{copiesText(entry.copied) || 'nothing'}</b>
        </span>
        {entry.isEstimate && <span>The node is busy, so the figures of boxes and joints are estimates.</span>}
        {entry.more > 0 && <span>Not listed: {counted(entry.more, 'further stream')}</span>}
      </p>
    </>
  )
}

export function Plumbing({ node }: { readonly node: string }): VNode {
  const back = useRef<HTMLButtonElement>(null)
  // The button that led here is gone, and the focus with it.
  useLayoutEffect(() => {
    if (focusedSpot.peek() === nodeId(node)) back.current!.focus({ preventScroll: true })
  }, [])
  const isDead = now.value?.moment.nodes[node]?.state === 'dead'
  const { nodes } = lab.outline
  return (
    <section class="panel plumbing" aria-label={`Plumbing of ${node}`}>
      <div class="bar">
        <button type="button" ref={back} onClick={() => backToMap(node)}>
          ← Map
        </button>
        <h2>Plumbing of</h2>
        <select
          aria-label="Node"
          value={node}
          onChange={event => (plumbed.value = event.currentTarget.value)}
        >
          {nodes
            .filter(one => !isKernelNode(lab.outline, one))
            .map(({ name }) => (
              <option key={name}>{name}</option>
            ))}
        </select>
        <span class="group last legend">
          <span class="write">↓ write</span>
          <span class="read">↑ read</span>
        </span>
      </div>
      {shown.value === null || isDead ? (
        <p class="absent">{absenceText(node, isDead)}</p>
      ) : (
        <Drawing key={node} node={node} view={shown.value} />
      )}
      <CaptureBar />
    </section>
  )
}
