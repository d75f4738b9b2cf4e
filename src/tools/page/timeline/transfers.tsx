/** Opens and closes bulk transfers. An open one has a bar above the lanes, which stays in view. */
import { batch } from '@preact/signals'
import type { VNode } from 'preact'
import type { OpenTransfer } from '../../timeline/answers.ts'
import { TransferWords } from './card.tsx'
import { openedTransfers, rows } from './position.ts'
import { choose } from './steps.ts'

/** Most transfers that are open at once. One more closes the oldest. */
const OPEN_MAX = 4

/** Selects an event. If it stands for a transfer, that opens at this first packet. */
export function chooseAndOpen(id: number): void {
  const transfer = rows.peek()?.events.find(event => event.id === id)?.transfer
  batch(() => {
    choose(id)
    if (transfer)
      openedTransfers.value = [...new Set([...openedTransfers.value, transfer.number])].slice(-OPEN_MAX)
  })
}

function close({ number, firstId }: OpenTransfer): void {
  document.querySelector<HTMLElement>('.diagram')?.focus({ preventScroll: true })
  batch(() => {
    choose(firstId)
    openedTransfers.value = openedTransfers.value.filter(one => one !== number)
  })
}

export function OpenTransfers(): VNode {
  return (
    <>
      {rows.value?.opened?.map(transfer => (
        <div key={transfer.number} class="bar transfer">
          <TransferWords transfer={transfer} />
          <button
            type="button"
            disabled={transfer.retransmissionId === null}
            onClick={() => choose(transfer.retransmissionId!)}
          >
            Next retransmission
          </button>
          <button type="button" onClick={() => close(transfer)}>
            Close
          </button>
        </div>
      ))}
    </>
  )
}
