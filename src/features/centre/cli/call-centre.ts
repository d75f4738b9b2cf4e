/** The way of every command to the active centre: through a node of this machine, or by address with a ticket. */
import { userInfo } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import type { RpcCaller } from '../../../distributed/rpc/stub-types.ts'
import { isUnavailable } from '../../../distributed/store/client/unavailable.ts'
import { knownNodes, resolveNode } from '../../../node/base/find-node.ts'
import { ControlClient } from '../../../node/control/client.ts'
import { existingTicketPaths } from '../../../node/control/signing/ticket-paths.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { storeAddresses, throughKernel } from '../../shared/cli/remote/store-address.ts'
import type { ProductServices } from '../../shared/product-types.ts'
import { CentreOnStandby, sendCommand } from '../service/client/command.ts'
import type { ActiveCentre } from '../service/protocol/centre-types.ts'
import { CENTRE_PORT } from '../service/protocol/settings.ts'
import { nodeCaller } from './node-caller.ts'

/** Longest time for which a command waits for a centre to become active, and the pause between attempts, in ms. */
const TAKEOVER_MS = 15_000
const PAUSE_MS = 200
/** Longest wait for a centre's answer, and for the status of a node that might be a centre, in ms. */
const REPLY_MS = 30_000
const STATUS_MS = 5_000

const CENTRE = {
  name: 'centre',
  hint: 'a node is a centre if its file has services: {centre: true}; on 127.0.0.1 it needs kernel: true',
  timeoutMs: () => REPLY_MS,
}

/**
 * Runs a `CentreCommand` on the active centre. A change is never sent twice.
 * @param name - as `config.set`
 * @throws StackError with the centre's refusal, or if no centre answers
 */
export type CentreCall = <Answer>(name: string, request?: unknown) => Promise<Answer>

/** A way to one centre. */
interface Route {
  readonly key: string
  readonly caller: RpcCaller
  /** Control socket of the node that carries the calls, if one does. */
  readonly control?: string
  /** Returns the way to the centre that this one names as active. */
  to(activeCentre: ActiveCentre): Route | null
}

/** A container may run under a number that has no account. */
function accountName(): string {
  try {
    return userInfo().username
  } catch {
    return `uid-${process.getuid?.()}`
  }
}

/** The command must declare `CENTRE_OPTIONS`. @throws UsageError, StackError `ERR_NOT_FOUND` */
export async function openCentre(invocation: Invocation): Promise<CentreCall> {
  const { signal, host } = invocation
  const user = (host.env['PUTNEXT_USER'] || host.env['SUDO_USER'] || host.env['USER'] || accountName()).slice(
    0,
    32,
  )
  const given = await findRoutes(invocation)
  const paths = existingTicketPaths(host.env)
  let last: Route[] = []
  return async <Answer>(name: string, request?: unknown): Promise<Answer> => {
    const sign = async (text: string): Promise<string> =>
      paths === null ? '' : (await import('./sign-command.ts')).signCommand(paths.ticket, name, text)
    for (const end = performance.now() + TAKEOVER_MS; ; await delay(PAUSE_MS, undefined, { signal })) {
      const tried = new Set<string>()
      const routes = [...last, ...given]
      const failures: unknown[] = []
      for (let route = routes.shift(); route !== undefined; route = routes.shift()) {
        if (tried.has(route.key)) continue
        tried.add(route.key)
        const { caller, calls } = trackFailures(route.caller)
        try {
          const reply = await sendCommand<Answer>(caller, name, request, user, sign)
          last = [route]
          return reply
        } catch (error) {
          signal.throwIfAborted()
          if (error instanceof CentreOnStandby)
            routes.unshift(...[(error.active && route.to(error.active)) ?? []].flat())
          else if (calls.failed === null) throw error
          else if (!calls.failed.isIdempotent) throw asMayHaveRun(error)
          else if (!isUnavailable(error) && !isCentreDown(error)) throw error
          failures.push(error)
        }
      }
      // A standby is about to take over. A centre that has answered this command before may be starting again.
      const standby = failures.find(error => error instanceof CentreOnStandby)
      if ((standby === undefined && last.length === 0) || performance.now() >= end)
        throw standby ?? failures[0]
    }
  }
}

/** For a command that makes a single call. */
export const callCentre = async <Answer>(
  invocation: Invocation,
  name: string,
  request?: unknown,
): Promise<Answer> => (await openCentre(invocation))<Answer>(name, request)

/** The control socket of the centre's node; null if the centre is reached by its address. */
export const centreControl = async (invocation: Invocation): Promise<string | null> =>
  (await findRoutes(invocation))[0]?.control ?? null

/** Notes the call that got no reply, since a refusal of the centre may have the same code as a broken connection. */
function trackFailures(inner: RpcCaller) {
  const calls: { failed: { readonly isIdempotent: boolean } | null } = { failed: null }
  const caller: RpcCaller = {
    call: (procedure, value) =>
      inner.call(procedure, value).catch(error => {
        calls.failed = procedure
        throw error
      }),
  }
  return { caller, calls }
}

const isCentreDown = (error: unknown): boolean =>
  error instanceof StackError && (error.code === 'ERR_NOT_FOUND' || error.code === 'ERR_HANGUP')

const asMayHaveRun = (error: unknown): unknown =>
  error instanceof StackError && error.code !== 'ERR_ACCESS'
    ? new StackError(error.code, `${error.message}; the change may have been made`, {
        cause: error,
        mayHaveRun: true,
        hint: 'check with "putnext config history" or "putnext upgrade status" before you repeat it',
      })
    : error

async function findRoutes(invocation: Invocation): Promise<Route[]> {
  const { env } = invocation.host
  const given = invocation.args.string('centre') ?? (env['PUTNEXT_CENTRE'] || undefined)
  const addresses = given === undefined ? null : storeAddresses(given, CENTRE_PORT, env)
  if (addresses !== null) return addresses.map(storeAddress => routeByAddress(invocation, storeAddress))
  if (given === undefined) return localCentres(invocation)
  const route = await routeByNode(invocation, given)
  if (route !== null) return [route]
  throw new StackError('ERR_NOT_FOUND', `the node ${given} has no centre`, { hint: CENTRE.hint })
}

function routeByAddress(invocation: Invocation, { address, port }: Omit<ActiveCentre, 'node'>): Route {
  return {
    key: `${address} ${port}`,
    caller: throughKernel({ ...CENTRE, address, port }, invocation.signal, invocation.host.env),
    to: activeCentre => (activeCentre.address === '' ? null : routeByAddress(invocation, activeCentre)),
  }
}

const labOf = (node: string): string => node.slice(0, node.indexOf('/') + 1)

/** @returns null if the node has no centre */
async function routeByNode(invocation: Invocation, node: string): Promise<Route | null> {
  const { env } = invocation.host
  const socket = resolveNode(node, env)
  const { centre }: Partial<ProductServices> = await new ControlClient(socket, STATUS_MS, env)
    .interruptedBy(invocation.signal)
    .services()
  if (!centre) return null
  const known = knownNodes(env)
  const lab = labOf(known.find(name => name.endsWith(node) && resolveNode(name, env) === socket) ?? '')
  const routeVia = (path: string, target: { port: number; address?: string }): Route => ({
    key: `${path} ${target.address}`,
    control: path,
    caller: nodeCaller(invocation, new ControlClient(path, undefined, env), { ...CENTRE, node, ...target }),
    // Under `trust`, a centre admits its own node, but not its standby.
    to: ({ node: name, address, port }) => {
      if (known.includes(lab + name)) return routeVia(resolveNode(lab + name, env), { port })
      return address === ''
        ? null
        : centre.kernel
          ? routeByAddress(invocation, { address, port })
          : routeVia(socket, { address, port })
    },
  })
  return routeVia(socket, { port: centre.port })
}

async function localCentres(invocation: Invocation): Promise<Route[]> {
  const nodes = knownNodes(invocation.host.env)
  const failures = new Map<string, Error>()
  const routes = await Promise.all(
    nodes.map(node =>
      routeByNode(invocation, node).catch(error => {
        failures.set(node, error)
        return null
      }),
    ),
  )
  invocation.signal.throwIfAborted()
  const names = nodes.filter((_, index) => routes[index] !== null)
  if (names.length === 0) throw (await import('./no-centre.ts')).noCentreError(failures, invocation.host.env)
  // The centres of one lab stand in for each other.
  if (names.length > 1 && !names.every(name => labOf(name) !== '' && labOf(name) === labOf(names[0]!)))
    throw new UsageError(
      'several centres run on this machine',
      `choose one with --centre: ${names.join(', ')}`,
    )
  return routes.filter(route => route !== null)
}
