/**
 * Refuses to move a server or socket to another thread, as `postMessage` can in later releases of Node 26. Node would
 * move only the descriptor. The port, the addresses, the options and the errors all stay with this thread and its
 * relay.
 */
import net from 'node:net'
import type { NodeTcpHandle } from './node-handles.ts'
import type { ProgramTcp } from './tcp.ts'

/**
 * Node calls this method for each object of a transfer list, before it detaches any. It returns the object's handles.
 */
const TRANSFER_LIST = 'messaging_transfer_list_symbol'

type Transferable = Record<symbol, (this: unknown) => readonly unknown[]>

export function refuseTransfers(tcp: ProgramTcp): void {
  const isOnNode = (handle: unknown): boolean =>
    handle instanceof tcp.binding.TCP && !tcp.isKernelHandle(handle as NodeTcpHandle)
  const classes = net as unknown as Record<string, { readonly prototype: Transferable } | undefined>
  for (const name of ['Socket', 'Server', 'BoundSocket']) {
    const prototype = classes[name]?.prototype ?? {}
    const key = Object.getOwnPropertySymbols(prototype).find(each => each.description === TRANSFER_LIST)
    if (key === undefined) continue
    const handlesOf = prototype[key]!
    prototype[key] = function () {
      const handles = handlesOf.call(this)
      if (handles.some(isOnNode)) throw notTransferableError(name)
      return handles
    }
  }
}

function notTransferableError(name: string): Error {
  const message = `A net.${name} on a Putnext node cannot move to another thread. Listen there with reusePort`
  return Object.assign(new Error(message), { code: 'ERR_WORKER_HANDLE_NOT_TRANSFERABLE' })
}
