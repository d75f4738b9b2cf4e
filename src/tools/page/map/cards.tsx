/** The cards of nodes and links: their details, and the faults that the lab can play. */

import type { VNode } from 'preact'
import { UNHEALTHY_ROLE } from '../../../node/base/failure-words.ts'
import type { OutlineLink, OutlineNode } from '../../../node/watch/entries.ts'
import type { Moment } from '../../timeline/api-types.ts'
import { WHOLE_NODE } from '../../timeline/api-types.ts'
import { capabilitiesOfOutline, isKernelNode } from '../../timeline/outline-capabilities.ts'
import { Card, CardForm, type Fact, Facts, perform } from '../canvas/card.tsx'
import { closeCard } from '../canvas/spots.ts'
import { captureJoint, isCapturing } from '../plumbing/capture.tsx'
import { filter, lab, now, plumbed, selected } from '../state.ts'
import {
  groupText,
  isAlone,
  isParted,
  KIND_TEXTS,
  linkStateText,
  lossText,
  ratesText,
  rolesText,
  trafficText,
} from './appearance.ts'

/** Most members of a segment whose rates its card lists. */
const MEMBERS_LISTED = 8

/** Options of `impair`, each with an example. */
const IMPAIRMENTS = {
  delay: '50ms',
  jitter: '5ms',
  rate: '1mbit',
  loss: '10%',
  duplicate: '1%',
  reorder: '5%',
  corrupt: '1%',
}

const can = (action: string): boolean => now.value?.abilities?.actions.includes(action) ?? false
const happen = (what: string): Promise<boolean> => perform('happen', { what })

interface ActionProps {
  /** An event in the words of a lab file. */
  readonly event: readonly [action: string, ...rest: string[]]
  readonly kind?: 'harms' | 'mends'
  readonly children: string
}

/** A button for an event, if the lab can play it. */
function Action({ event, kind, children }: ActionProps): VNode | null {
  if (!can(event[0])) return null
  const what = event.join(' ')
  return (
    <button type="button" class={kind} title={what} onClick={() => happen(what)}>
      {children}
    </button>
  )
}

/** Cuts a node off, or ends the partition. Nodes that are cut off already stay so. */
function PartitionActions({ node, moment }: { readonly node: string; readonly moment: Moment }): VNode {
  // The largest group needs no names, which keeps the event short.
  const others = (moment.partition ?? [])
    .map(group => group.filter(name => name !== node))
    .sort((a, b) => b.length - a.length)
    .slice(1)
    .map(group => group.join(','))
  return (
    <>
      {!isAlone(moment, node) && lab.outline.nodes.length > 1 && (
        <Action event={['partition', ...others.filter(Boolean), node]} kind="harms">
          {`Cut ${node} off`}
        </Action>
      )}
      {moment.partition !== null && (
        <Action event={['heal']} kind="mends">
          Heal the partition
        </Action>
      )}
    </>
  )
}

/** The card shows the selected moment, but an action meets the lab as it is now. */
const PastNote = (): VNode | null =>
  selected.value !== null && now.value?.abilities ? (
    <p>This is the past. An action happens now, and returns there.</p>
  ) : null

function NodeCapture({ node }: { readonly node: string }): VNode | null {
  const start = (): void => {
    captureJoint({ node, stream: WHOLE_NODE, module: 'kernel' })
    closeCard()
  }
  return now.value?.abilities?.canPlumb ? (
    <button type="button" disabled={isCapturing.value} onClick={start}>
      Capture
    </button>
  ) : null
}

export function NodeCard({ node, moment }: { readonly node: OutlineNode; readonly moment: Moment }): VNode {
  const { name, kind, addresses, services } = node
  const at = moment.nodes[name]
  const state = at?.state ?? 'runs'
  const peers = lab.outline.nodes.filter(other => other !== node && other.kind !== 'switch')
  const isFiltered = filter.value.nodes?.join() === name
  const toggleFilter = (): void => {
    const { nodes: _, ...rest } = filter.value
    filter.value = isFiltered ? rest : { ...rest, nodes: [name] }
    closeCard()
  }
  // Pings are packets, which the timeline may hide or drown.
  const ping = async (peer: string): Promise<void> => {
    if (!(await happen(`ping ${name} ${peer}`))) return
    const isIpv6 = peers.find(one => one.name === peer)?.addresses[0]?.includes(':')
    filter.value = { connection: `${isIpv6 ? 'icmp6' : 'icmp'} ${[name, peer].sort().join(' ')}` }
  }
  // Rows that change are always there, so that the buttons do not move under the pointer.
  const facts: Fact[] = [
    ['Roles', rolesText(at?.roles ?? {}) || 'none'],
    ['Faults', (at?.traffic ?? []).map(trafficText).join('; ')],
    ['Machine', node.machine ?? ''],
    ['Services', services.join(', ')],
    ['Addresses', addresses.slice(0, 6).join(', ') + (addresses.length > 6 ? ', …' : '')],
    ['Sends', ratesText(at)],
    ['Lost, in transit', lossText([at])],
  ]
  return (
    <Card title={name} note={[KIND_TEXTS[kind], state, groupText(moment, name)].filter(Boolean).join(', ')}>
      <Facts facts={facts} />
      <PastNote />
      <NodeActions name={name} moment={moment} />
      <div class="actions">
        {capabilitiesOfOutline(lab.outline).hasNamespaces && <NodeCapture node={name} />}
        {!isKernelNode(lab.outline, node) && (
          <button type="button" onClick={() => (plumbed.value = name)}>
            Show plumbing
          </button>
        )}
        <button type="button" onClick={toggleFilter}>
          {isFiltered ? 'Show events of all nodes' : 'Show only its events'}
        </button>
      </div>
      {can('ping') && state === 'runs' && kind !== 'switch' && peers.length > 0 && (
        <CardForm name="Ping" button="Ping" submit={({ peer }) => ping(peer!)}>
          <label>
            Ping every second
            <select name="peer">
              {peers.map(peer => (
                <option key={peer.name}>{peer.name}</option>
              ))}
            </select>
          </label>
        </CardForm>
      )}
    </Card>
  )
}

function NodeActions({ name, moment }: { readonly name: string; readonly moment: Moment }): VNode {
  const at = moment.nodes[name]
  const state = at?.state ?? 'runs'
  return (
    <div class="actions">
      {state === 'dead' && (
        <Action event={['start', name]} kind="mends">
          Start
        </Action>
      )}
      {state === 'paused' && (
        <Action event={['continue', name]} kind="mends">
          Continue
        </Action>
      )}
      {state === 'runs' && Object.values(at?.roles ?? {}).includes(UNHEALTHY_ROLE) && (
        <Action event={['restart', name]} kind="mends">
          Restart
        </Action>
      )}
      {state === 'runs' && <Action event={['pause', name]}>Pause</Action>}
      {state !== 'dead' && (
        <Action event={['kill', name]} kind="harms">
          Kill
        </Action>
      )}
      <PartitionActions node={name} moment={moment} />
      {[...new Set(at?.traffic?.map(({ target }) => target))].map(target => (
        <Action key={target} event={['reset', target]} kind="mends">{`Repair ${target}`}</Action>
      ))}
      {at?.pings?.map(peer => (
        <Action key={peer} event={['stop-ping', name, peer]}>{`Stop pinging ${peer}`}</Action>
      ))}
    </div>
  )
}

interface LinkCardProps {
  readonly link: OutlineLink
  /** The member of a segment whose cable was clicked. */
  readonly member: string | null
  readonly moment: Moment
}

export function LinkCard({ link, member, moment }: LinkCardProps): VNode {
  const { name, kind } = link
  const state = moment.links[name]
  const ends = link.ends.map(({ node }) => node)
  const listed = member === null ? ends.slice(0, MEMBERS_LISTED) : [member]
  const isPair = kind === 'pair'
  const parted = (isPair || member !== null) && isParted({ link, nodes: [listed[0]!, null] }, moment)
  const note = `${isPair ? 'link' : `segment of ${ends.length} nodes`}, ${parted ? 'cut by a partition' : linkStateText(state)}`
  return (
    <Card title={name} note={note}>
      <Facts
        facts={[
          ...listed.map((node): Fact => [`${node} sends`, ratesText(state?.ends[node])]),
          ['Lost, in transit', lossText((member === null ? ends : listed).map(node => state?.ends[node]))],
        ]}
      />
      <PastNote />
      <div class="actions">
        {member !== null && <PartitionActions node={member} moment={moment} />}
        {member === null && moment.partition !== null && (
          <Action event={['heal']} kind="mends">
            Heal the partition
          </Action>
        )}
        {state?.isCut && !(isPair && parted) && (
          <Action event={['join', name]} kind="mends">
            Join
          </Action>
        )}
        {!state?.isCut && (
          <Action event={['cut', name]} kind="harms">
            {isPair ? 'Cut' : 'Cut the whole segment'}
          </Action>
        )}
        {!state?.isCut &&
          isPair &&
          ends.map((node, i) => (
            <Action
              key={node}
              event={['cut', name, `from=${node}`]}
              kind="harms"
            >{`Cut ${node} → ${ends[1 - i]}`}</Action>
          ))}
      </div>
      {member !== null && can('impair') && <h4>For all nodes of {name}</h4>}
      <Impairments name={name} moment={moment} />
    </Card>
  )
}

function Impairments({ name, moment }: { readonly name: string; readonly moment: Moment }): VNode {
  const state = moment.links[name]
  const impair = state?.impair ?? {}
  const submit = async (values: Readonly<Record<string, string>>): Promise<void> => {
    const words = Object.entries(values)
      .filter(([key, value]) => value !== (impair[key] ?? ''))
      .map(([key, value]) => `${key}=${value.replaceAll(' ', '')}`)
    if (words.length > 0) await happen(`impair ${name} keep=yes ${words.join(' ')}`)
    else if (!state?.impair) throw new Error('Fill in a field, such as 50ms for the delay.')
  }
  return (
    <>
      <div class="actions">
        <Action event={['impair', name, 'keep=yes', 'delay=100ms', 'rate=1mbit']}>Slow down</Action>
        <Action event={['impair', name, 'keep=yes', 'loss=20%']}>Lose 20 %</Action>
        <Action event={['reset', name]} kind="mends">
          As in the file
        </Action>
        {state?.impair && (
          <Action event={['clear', name]} kind="mends">
            Clear
          </Action>
        )}
      </div>
      {can('impair') && (
        <CardForm name="Impair" button="Impair" submit={submit}>
          {Object.entries(IMPAIRMENTS).map(([key, example]) => (
            <label key={key}>
              {key}
              <input
                name={key}
                defaultValue={impair[key] ?? ''}
                placeholder={`e.g. ${example}`}
                maxLength={20}
              />
            </label>
          ))}
        </CardForm>
      )}
    </>
  )
}
