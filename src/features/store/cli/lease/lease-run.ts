/** `putnext lease run` and `fs lock`: a program that runs while its lease lasts. */

import { StoreClient } from '../../../../distributed/store/client/client.ts'
import { isUnavailable } from '../../../../distributed/store/client/unavailable.ts'
import type { Lease, LeaseTime } from '../../../../distributed/store/lease/lease.ts'
import { type LeaseOptions, Leases, TTL_MS } from '../../../../distributed/store/lease/leases.ts'
import type { GrantRequest } from '../../../../distributed/store/protocol/store-types.ts'
import { createTimers } from '../../../../stack/machine/deadline.ts'
import { HostMachine } from '../../../../stack/machine/host.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { storeApi } from '../../../shared/cli/remote/node-store.ts'
import { runLeased } from './lease-program.ts'
import { RunningLeases } from './running-leases.ts'

/** Time without an answer after which `--wait` takes the store for down, in ms. A command's call first connects. */
const STORE_TIMEOUT_MS = 5_000

export const leaseRun: CommandRun = invocation => {
  const { args } = invocation
  const [node, name] = [args.required('NODE'), args.required('NAME')]
  if (args.rest.length === 0)
    throw new UsageError('the command is missing', `write: putnext lease run ${node} ${name} -- COMMAND`)
  return runUnderLease(invocation, name, (store, time, options) =>
    new Leases(store, time).acquire(name, options),
  )
}

/** Runs a command under a file lock. Other clients' changes to the file wait until it ends. */
export const fsLock: CommandRun = invocation => {
  const { args } = invocation
  const [node, path, address] = [args.required('NODE'), args.required('PATH'), args.string('for')]
  const usage = `write: putnext fs lock ${node} ${path} --for ADDRESS -- COMMAND`
  if (address === undefined) throw new UsageError('give the address that may change the file', usage)
  if (args.rest.length === 0) throw new UsageError('the command is missing', usage)
  return runUnderLease(invocation, `files/${path}`, async (store, time, options) => {
    const { lockFile } = await import('../../../nfs/client/lock-file.ts')
    const onUnknownClient = (callers: readonly string[]): void => {
      const known =
        callers.length === 0 ? 'no client has called yet' : `clients call from ${callers.join(', ')}`
      invocation.out.warn(`no client of the file server has called from ${address} yet: ${known}`)
    }
    return lockFile(store, time, path, { ...options, address, onStranger: onUnknownClient })
  })
}

type Acquire = (store: StoreClient, time: LeaseTime, options: LeaseOptions) => Promise<Lease>

async function runUnderLease(
  invocation: Invocation,
  name: string,
  acquire: Acquire,
): Promise<number | undefined> {
  const { args, out, signal } = invocation
  await out.beginDaemon(true)
  const machine = new HostMachine()
  const time = { clock: machine.clock, timers: createTimers(machine) }
  const store = retryingClient(invocation)
  const [ttlMs = TTL_MS, waitMs] = [args.number('ttl'), args.number('wait')]
  const held: Lease[] = []
  // While the store is down, no connection keeps this process alive.
  const release = machine.hold()
  try {
    const named = await acquire(store, time, { ttlMs, ...(waitMs === undefined ? {} : { waitMs }), signal })
    held.unshift(named)
    const whileHeld = AbortSignal.any([signal, named.signal])
    const running = await new RunningLeases(store, time).acquire(named.name, { ttlMs, signal: whileHeld })
    held.unshift(running)
    out.note(`the lease "${name}" is ours`)
    const exitCode = await runLeased(invocation, { ttlMs, named, running })
    out.report({ name, number: `${named.number}`, command: args.rest, exitCode })
    return exitCode
  } catch (error) {
    if (signal.aborted && (held.length < 2 || error === signal.reason)) return undefined
    throw error
  } finally {
    await Promise.all(held.map(lease => lease.abandon()))
    release()
  }
}

/**
 * A client that outwaits an outage once the store has answered. Until then an error ends the command, since the node's
 * name or the address may be wrong.
 */
function retryingClient(invocation: Invocation): StoreClient {
  // Ctrl-C must not abort store calls: the lease is released only after the program has ended.
  const api = storeApi(invocation, new AbortController().signal)
  const grant = api.grant.bind(api)
  let hasAnswered = false
  return new StoreClient(
    Object.assign(api, {
      silenceMs: STORE_TIMEOUT_MS,
      isAway: (error: unknown) => hasAnswered && isUnavailable(error),
      grant: async (request: GrantRequest) => {
        const reply = await grant(request)
        hasAnswered = true
        return reply
      },
    }),
  )
}
