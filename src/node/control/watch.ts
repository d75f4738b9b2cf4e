/** GET /watch streams the entries of a node for `putnext view`. GET /watch/plumbing adds its plumbing to such a stream. */
import { once } from 'node:events'
import { StackError } from '../../stack/base/errors.ts'
import type { Node } from '../node.ts'
import { openWatch } from '../watch/early-watches.ts'
import type { EntrySink } from '../watch/entries.ts'
import type { ControlContext } from './context.ts'

const REPORT_MS = 100

/** Each running watch by its id, with the function that sends its plumbing. */
const watches = new Map<string, { readonly node: Node; readonly sendPlumbing: () => void }>()
let nextId = 1

export async function getWatch({ node, url, response, signal }: ControlContext): Promise<void> {
  const id = String(nextId++)
  const sink: EntrySink = entries => {
    if (!response.writableEnded) response.write(entries.map(entry => `${JSON.stringify(entry)}\n`).join(''))
  }
  // An early watch may write at once.
  response.setHeader('content-type', 'application/x-ndjson').setHeader('putnext-watch', id)
  const watch = openWatch(node, sink, url.searchParams.get('packets') !== '0')
  // While the reader is behind, entries wait in the watch, whose budgets bound them.
  const ifDrained = (send: () => void): void => void (response.writableNeedDrain || send())
  const report = (): void => ifDrained(() => watch.report())
  const timer = setInterval(report, REPORT_MS)
  watches.set(id, { node, sendPlumbing: () => ifDrained(() => watch.reportPlumbing()) })
  try {
    response.flushHeaders()
    report()
    if (!signal.aborted) await once(signal, 'abort')
    report()
  } finally {
    clearInterval(timer)
    watches.delete(id)
    watch.close()
  }
}

export function getWatchPlumbing({ node, url }: ControlContext): void {
  const watch = watches.get(url.searchParams.get('id') ?? '')
  if (watch?.node !== node)
    throw new StackError('ERR_NOT_FOUND', `${node.name} has no watch with that id`, {
      hint: 'give ?id=ID from the header "putnext-watch" of a GET /watch that still runs',
    })
  watch.sendPlumbing()
}
