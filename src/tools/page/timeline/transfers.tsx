/** Opens and closes bulk transfers. One that is open, or whose row has scrolled away, has a bar below the lanes. */
import { batch } from '@preact/signals'
import type { VNode } from 'preact'
import type { PinnedTransfer } from '../../timeline/api-types.ts'
import { TransferWords } from './card.tsx'
import { openedTransfers, rows } from './position.ts'
import { choose } from './steps.ts'

/** Most transfers that are open at once. One more closes the oldest. */
const OPEN_MAX = 4

/** @param id - the event to select; null to stay */
function setOpen(number: number, isOpen: boolean, id: number | null): void {
  const others = openedTransfers.value.filter(one => one !== number)
  batch(() => {
    if (id !== null) choose(id)
    openedTransfers.value = isOpen ? [...others, number].slice(-OPEN_MAX) : others
  })
  if (!isOpen) document.querySelector<HTMLElement>('.diagram')?.focus({ preventScroll: true })
}

/** Selects an event. If it stands for a transfer, that opens at this first packet. */
export function chooseAndOpen(id: number): void {
  const transfer = rows.peek()?.events.find(event => event.id === id)?.transfer
  if (transfer) setOpen(transfer.number, true, id)
  else choose(id)
}

function barOf(transfer: PinnedTransfer): VNode {
  const { number, firstId, retransmissionId: next } = transfer
  const isOpen = openedTransfers.value.includes(number)
  return (
    <div key={number} class="bar transfer">
      <TransferWords transfer={transfer} />
      <button type="button" disabled={next === null} onClick={() => setOpen(number, true, next)}>
        Next retransmission
      </button>
      <button type="button" onClick={() => setOpen(number, !isOpen, isOpen ? firstId : null)}>
        {isOpen ? 'Close' : 'Open here'}
      </button>
    </div>
  )
}

export const PinnedTransfers = (): VNode => <>{rows.value?.pinned?.map(barOf)}</>
