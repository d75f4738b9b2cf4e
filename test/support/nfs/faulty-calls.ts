/** Faults in the calls of the NFS client, until the test ends. The server itself is real. */
import { onTestFinished, vi } from 'vitest'
import { unknownOutcome } from '../../../src/distributed/rpc/outcome.ts'
import { Nfsstat3, NfsV3Client } from '../../../src/features/nfs/service/protocol/nfs3-types.ts'

export type NfsProcedure = Exclude<keyof NfsV3Client, symbol>
type Send = () => Promise<unknown>

/** Passes each call of a procedure to `act`, with its number. @returns a function that ends this */
export function intercept(
  name: NfsProcedure,
  act: (send: Send, count: number) => Promise<unknown>,
): () => void {
  const procedures = NfsV3Client.prototype as unknown as Record<
    string,
    (...args: unknown[]) => Promise<unknown>
  >
  const real = procedures[name]!
  let count = 0
  const spy = vi.spyOn(procedures, name).mockImplementation(function (this: unknown, ...args) {
    return act(() => real.apply(this, args), ++count)
  })
  onTestFinished(() => spy.mockRestore())
  return () => spy.mockRestore()
}

/** The next call, or its answer, is lost with the connection. @param meanwhile - runs before the client notices */
export function lose(name: NfsProcedure, lost: 'call' | 'answer', meanwhile: () => unknown = () => {}): void {
  intercept(name, async (send, count) => {
    if (count > 1) return send()
    if (lost === 'answer') await send()
    await meanwhile()
    throw unknownOutcome('ERR_CONN_RESET', name, 'the connection was lost')
  })
}

/** @returns a function that ends the refusals */
export const refuse = (name: NfsProcedure, status: keyof typeof Nfsstat3): (() => void) =>
  intercept(name, async () => ({ status: Nfsstat3[status] }))
