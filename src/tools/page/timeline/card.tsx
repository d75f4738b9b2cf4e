/** One event in the lanes. */
import { Component, type VNode } from 'preact'
import { type EventView, LAB_LANE, type PlacedEvent, type TransferView } from '../../timeline/api-types.ts'
import { bytesText, counted, secondsText } from '../format.ts'
import type { CardRoom } from './grid.ts'
import { KINDS, Sign } from './kinds.tsx'

const RELATION_TEXTS = {
  before: 'before the selected event',
  after: 'after the selected event',
  beside: 'beside the selected event',
  selected: '',
}

export const elementIdOf = (id: number): string => `event-${id}`

export const laneText = (lane: string): string => (lane === LAB_LANE ? 'lab' : lane)

/** Actions of a lab that do harm. The others end a fault, or start a program. */
const HARMFUL = new Set([
  'cut',
  'impair',
  'partition',
  'kill',
  'stop',
  'restart',
  'power-off',
  'rot',
  'pause',
  'clock',
  'disk',
  'attack',
])

/** The colour of an event, where that of its kind would mislead. */
export function toneOf({
  action,
  isLost,
  isProblem,
  isWarning,
  isRetransmission,
}: EventView): 'bad' | 'again' | 'calm' | undefined {
  if (isWarning) return 'again'
  if (isLost || isProblem) return 'bad'
  if (isRetransmission) return 'again'
  return action !== undefined && !HARMFUL.has(action) ? 'calm' : undefined
}

/** The event's sign and words. */
export function Wording({ event }: { readonly event: EventView }): VNode {
  return (
    <>
      <Sign path={event.isLost ? 'm3.5 3.5 9 9m0-9-9 9' : KINDS[event.kind].sign} />
      <span class="words">
        {event.isLost && <b>lost </b>}
        {event.text}
      </span>
    </>
  )
}

function transferTexts({ from, to, bytes, seconds, retransmissions, hasGaps }: TransferView): string[] {
  return [
    `${from} → ${to}: ${bytesText(bytes)} in ${secondsText(seconds)}, `,
    counted(retransmissions, 'retransmission'),
    hasGaps ? ' seen; some packets were left out' : '',
  ]
}

export function TransferWords({ transfer }: { readonly transfer: TransferView }): VNode {
  const [amount, again, gaps] = transferTexts(transfer)
  return (
    <span class="words">
      {amount}
      {transfer.retransmissions > 0 ? <mark>{again}</mark> : again}
      {gaps}
    </span>
  )
}

interface CardProps {
  readonly event: PlacedEvent
  /** Line and column of the grid. Column 0 reaches across all lanes. */
  readonly line: number
  readonly column: number
  readonly room: CardRoom
  readonly isDot: boolean
}

export class Card extends Component<CardProps> {
  /** Each answer brings new objects for events that are drawn already. */
  override shouldComponentUpdate({ event, ...location }: CardProps): boolean {
    const { props } = this
    return (
      (['relation', 'isLost', 'text', 'transfer'] as const).some(key => event[key] !== props.event[key]) ||
      Object.entries(location).some(([key, value]) => value !== props[key as keyof CardProps])
    )
  }

  override render({ event, line, column, room, isDot }: CardProps): VNode {
    const { id, lane, kind, seconds, relation, from, isLost, transfer } = event
    const text = transfer ? `${transferTexts(transfer).join('')}. A click or Enter opens it` : event.text
    const spoken = [
      `${laneText(lane)}, ${secondsText(seconds)}, ${kind}: ${text}`,
      isLost && !transfer && 'lost',
      from !== undefined && kind !== 'packet' && `after a message from ${from.lane}`,
      relation !== undefined && RELATION_TEXTS[relation],
    ]
    return (
      // biome-ignore lint/a11y/useFocusableInteractive: the list has the focus, and names its active event
      <div
        role="option"
        id={elementIdOf(id)}
        class={column === 0 ? 'event across' : isDot ? 'event dot' : 'event'}
        style={{ gridRow: `${line}`, gridColumn: column === 0 ? '2 / -1' : `${column}` }}
        title={text}
        aria-label={spoken.filter(Boolean).join(', ')}
        aria-selected={relation === 'selected'}
        data-id={id}
        data-room={room}
        data-kind={kind}
        data-tone={transfer ? 'transfer' : toneOf(event)}
        data-role={event.role}
        data-relation={relation}
      >
        {transfer && <Sign path="m6 3 5 5-5 5" />}
        {transfer ? <TransferWords transfer={transfer} /> : !isDot && <Wording event={event} />}
      </div>
    )
  }
}
