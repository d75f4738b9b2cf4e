/** `putnext farm`: the backends behind a virtual address, as a text diagram. */

import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient } from '../../../node/control/client.ts'
import type {
  BackendView,
  BalancerStatus,
  FarmRequest,
  FarmView,
} from '../../../node/control/farm-messages.ts'
import { addressesOfHost, joinHostPort, splitHostPort } from '../../../stack/base/address/hosts.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import type { Arguments } from '../../../tools/cli/arguments.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { healthText } from '../../shared/cli/health-text.ts'
import { readBackend } from '../service/read-address.ts'

const WATCH_MS = 1_000
/** Width of the longest bar, in characters. */
const BAR_WIDTH = 20
const CHANGES = ['drain', 'undrain', 'add', 'remove'] as const
export const ACTIONS = ['status', ...CHANGES]

export const farm: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const client = nodeClient(invocation)
  const action = args.optional('ACTION') ?? 'status'
  const backend = args.optional('BACKEND')
  const of = args.string('of')
  const op = CHANGES.find(each => each === action)
  if (op === undefined && action !== 'status')
    throw new UsageError(`farm has no action "${action}"`, didYouMean(action, ACTIONS))
  refuseUnusedFlags(args, action)
  const only = farmSelector(of)
  if (op === undefined) {
    if (backend !== undefined) throw new UsageError('status takes no backend', 'it shows all of them')
    if (!args.flag('watch')) {
      const status = only(await client.farm())
      return out.report(status, () => formatStatus(status, out.columns))
    }
    while (!signal.aborted) {
      const status = only(await client.farm())
      out.record(status, `${formatStatus(status, out.columns)}\n`)
      await delay(WATCH_MS, undefined, { signal }).catch(() => {})
    }
    return
  }
  if (backend === undefined) throw new UsageError(`${op} needs a backend`, `as in: farm NODE ${op} 10.0.0.3`)
  const request: FarmRequest = {
    op,
    backend: await resolveBackend(client, backend, only),
    weight: args.flag('spare') ? 0 : (args.number('weight') ?? 1),
    ...(of === undefined ? {} : { of }),
  }
  const status = only(await client.changeFarm(request))
  out.report(status, () => formatStatus(status, out.columns))
}

function refuseUnusedFlags(args: Arguments, action: string): void {
  const hasWeight = args.number('weight') !== undefined
  if (action !== 'add' && (hasWeight || args.flag('spare')))
    throw new UsageError(
      `--${hasWeight ? 'weight' : 'spare'} goes only with add`,
      'to change a backend, remove it and add it again',
    )
  if (hasWeight && args.flag('spare'))
    throw new UsageError('a spare backend has no weight', 'leave out --weight or --spare')
  if (action !== 'status' && args.flag('watch'))
    throw new UsageError('--watch goes only with status', 'make the change, and then run: farm NODE --watch')
}

type FarmSelection = (status: BalancerStatus) => BalancerStatus

/** Returns a function that keeps the farms that `--of` names. It throws `ERR_NOT_FOUND` if there is none. */
function farmSelector(of: string | undefined): FarmSelection {
  if (of === undefined) return status => status
  const wanted = readBackend(of)
  if (wanted === null) throw new UsageError('--of must be a virtual address, as 10.0.0.9 or 10.0.0.9:80')
  return status => {
    const farms = status.farms.filter(
      ({ address, ports }) =>
        address === wanted.address && (wanted.port === 0 || ports.includes(wanted.port)),
    )
    if (farms.length > 0) return { ...status, farms }
    const all = status.farms.map(({ address, ports }) => `${address} port ${ports.join(', ')}`)
    throw new StackError('ERR_NOT_FOUND', 'this node balances no such address', {
      hint: `farms: ${all.join('; ')}`,
    })
  }
}

/**
 * Resolves a backend's address. If a lab node has several addresses, prefers an address that is already serving, then
 * an address of the farm's family.
 */
async function resolveBackend(client: ControlClient, backend: string, only: FarmSelection): Promise<string> {
  const [name = '', port] = splitHostPort(backend)
  const { hosts = {} } = await client.status()
  const known = addressesOfHost(hosts, name)
  if (known.length === 0) return backend
  const { farms } = only(await client.farm())
  const serving = farms.flatMap(({ backends }) => backends.map(({ address }) => address))
  const isSameFamily = (address: string): boolean =>
    farms.some(each => each.address.includes(':') === address.includes(':'))
  const address = known.find(each => serving.includes(each)) ?? known.find(isSameFamily) ?? known[0]!
  return port === undefined ? address : joinHostPort(address, port)
}

/** Formats the balancer's status for display. */
export function formatStatus(
  { counters, farms, serves, warnings = [] }: BalancerStatus,
  width = Infinity,
): string {
  const { broken = 0, evicted = 0, refused = 0 } = counters
  const warningLines = [
    ...(serves ? [] : ['this balancer is the standby: it takes over when it gets the lease']),
    ...warnings,
    ...farms
      .filter(({ backends }) => backends.length > 0 && backends.every(({ share }) => share === 0))
      .map(({ address }) => `no backend serves new clients of ${address}: bring back a backend, or add one`),
    ...farms.flatMap(noReplyWarnings),
    ...(refused === 0 ? [] : [`${refused} connections were refused, because no backend was healthy`]),
    ...(broken === 0 ? [] : [`${counted(broken, 'connection')} ended with their backends`]),
    ...(evicted === 0 ? [] : [`${evicted} connections were forgotten, since there were too many`]),
  ]
  return [...farms.map(farm => formatFarm(farm, width)), ...warningLines].join('\n')
}

/** Warnings for backends that pass health checks but answer no client. A check uses only the backend's own address. */
const noReplyWarnings = ({ address, backends, mode }: FarmView): string[] =>
  backends
    .filter(({ isMute, state }) => isMute && state === 'well')
    .map(
      each =>
        `${each.address} answers checks, but no client: ${mode === 'direct' ? `it needs the address ${address}, too` : `its replies to ${address} must be routed through this balancer`}`,
    )

function formatFarm({ address, backends, mode, ports, protocol, service }: FarmView, width: number): string {
  const from = service === null ? '' : `, backends of "${service}"`
  const head = `${address} ${protocol} ${ports.join(', ')} (${mode}${from})`
  if (backends.length === 0) return `${head}\n  no backend serves`
  const max = Math.max(...backends.map(({ share }) => share))
  const counted = mode === 'requests' ? ['REQUESTS', 'IN HAND'] : ['CONNECTIONS']
  return `${head}\n${tableText([['BACKEND', 'HEALTH', 'SHARE', '', ...counted], ...backends.map(each => backendRow(each, max))], width)}`
}

function backendRow(backend: BackendView, max: number): string[] {
  const { address, connections, port, requests, share, state, weight } = backend
  const bar = '█'.repeat(max === 0 ? 0 : Math.round((share / max) * BAR_WIDTH))
  const health = weight === 0 ? `${healthText(state)}, spare` : healthText(state)
  return [
    port === 0 ? address : joinHostPort(address, port),
    health,
    `${(100 * share).toFixed(1)} %`,
    bar,
    ...(requests === null ? [] : [String(requests)]),
    String(connections),
  ]
}
