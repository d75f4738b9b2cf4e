/**
 * `putnext bench tls`: compares TLS on our stack with Node's own over veth, and RPC with and without TLS. Needs root and
 * a TUN device.
 */

import { certificatesPem } from '../../../distributed/trust/certificates/certificate.ts'
import {
  certifiedKeyOf,
  issueKey,
  makeAuthority,
  makeRoot,
} from '../../../distributed/trust/certificates/issue.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { HostRandom } from '../../../stack/base/host-random.ts'
import type { ResourceUsage } from '../../../tools/bench/end/meter.ts'
import { type Arm, during, loadTimeoutMs, withoutSignal } from '../../../tools/bench/harness/harness.ts'
import {
  type LatencyResult,
  type ThroughputResult,
  toGbitPerSecond,
} from '../../../tools/bench/harness/loads.ts'
import { ensurePair, pairStack, RIGHT_KERNEL, RIGHT_STACK } from '../../../tools/bench/harness/network.ts'
import { MeasuringProcess } from '../../../tools/bench/harness/processes.ts'
import {
  type BenchScenario,
  chooseScenarios,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../../../tools/bench/harness/scenario-run.ts'
import type { BenchSite } from '../../../tools/bench/harness/site.ts'
import { IN_FLIGHT, P50, P99, RATE } from '../../rpc/bench/rpc-arms.ts'
import type { TlsIdentity } from './tls-candidates.ts'
import type { TlsBenchRequest, TlsEndOptions } from './tls-end.ts'

const BULK = 'Gbit/s'
const HANDSHAKES = 'handshakes/s'
/** Handshakes at a time: enough to keep both ends busy. */
const HANDSHAKES_IN_FLIGHT = 8
const TITLES = {
  stack: 'the module tls on a stack',
  portable: 'the same without TLS in the shim',
  node: "Node's tls over veth",
  plain: 'RPC without TLS',
} as const

type TlsProcess = MeasuringProcess<TlsBenchRequest>
type TlsLoad = 'bulk' | 'handshakes' | 'turns' | 'flight'

/** @throws StackError `ERR_BAD_ARGUMENT` for an unknown scenario; see {@link runScenarios} */
export function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  const chosen = chooseScenarios('tls', scenarios(makeIdentities()), options.only)
  return runScenarios('tls', chosen, 1, { rounds: 5, seconds: 1.5, warmupSeconds: 1.5, ...options })
}

/** Certificates as a cluster has them: P-256 keys, with an authority below the root. */
function makeIdentities(): Readonly<Record<'left' | 'right', TlsIdentity>> {
  const options = { nowMs: Date.now(), random: new HostRandom() }
  const root = makeRoot('bench root', options)
  const authority = makeAuthority(root, 'bench authority', options)
  const identity = (name: string): TlsIdentity => ({
    ...certifiedKeyOf(
      issueKey(authority, { kind: 'node', name, names: [RIGHT_KERNEL, RIGHT_STACK] }, options),
    ),
    roots: certificatesPem(root.chain),
  })
  return { left: identity('left'), right: identity('right') }
}

function scenarios(identities: ReturnType<typeof makeIdentities>): readonly BenchScenario[] {
  const arm = (site: BenchSite, load: TlsLoad, name: keyof typeof TITLES): Arm => {
    const pair = ensurePair(site, `tls${name}`)
    const address = name === 'node' ? RIGHT_KERNEL : RIGHT_STACK
    const end = (side: 'left' | 'right'): TlsProcess =>
      new MeasuringProcess(pair[side], 'bench/tls-end.js', {
        identity: identities[side],
        server: side === 'left' ? address : null,
        ...(name === 'node' ? {} : { stack: pairStack(pair[side], side) }),
        ...(name === 'portable' ? { engine: 'node' } : {}),
        isPlain: name === 'plain',
      } satisfies TlsEndOptions)
    const [server, client] = [end('right'), end('left')]
    return { name, title: TITLES[name], parts: [server, client], run: loadOf(load, client, server) }
  }
  const all = (load: TlsLoad) => (site: BenchSite) =>
    (['stack', 'portable', 'node'] as const).map(name => arm(site, load, name))
  const calls = (load: 'turns' | 'flight') => (site: BenchSite) => [
    arm(site, load, 'stack'),
    arm(site, load, 'plain'),
  ]
  return [
    {
      name: 'bulk',
      title: 'one connection, writes of 64 KiB',
      demands: [{ figure: BULK, arm: 'stack', against: 'node', limit: { atLeast: 0.7 } }],
      arms: all('bulk'),
    },
    {
      name: 'handshakes',
      keep: true,
      title: `full handshakes with certificates at both ends, ${HANDSHAKES_IN_FLIGHT} at a time`,
      demands: [{ figure: HANDSHAKES, arm: 'stack', against: 'node', limit: { atLeast: 0.65 } }],
      arms: all('handshakes'),
    },
    {
      name: 'turns',
      keep: true,
      title: 'RPC null calls, one at a time',
      demands: [{ figure: P50, arm: 'stack', against: 'plain', limit: { atMost: 2.7 } }],
      arms: calls('turns'),
    },
    {
      name: 'flight',
      keep: true,
      title: `${IN_FLIGHT} RPC null calls in flight on one connection`,
      demands: [{ figure: RATE, arm: 'stack', against: 'plain', limit: { atLeast: 0.4 } }],
      arms: calls('flight'),
    },
  ]
}

function loadOf(load: TlsLoad, client: TlsProcess, server: TlsProcess): Arm['run'] {
  return async times => {
    if (load === 'bulk') {
      await client.ask({ ask: 'flood' })
      const [window, limitMs] = during(times)
      const used = await server.ask<ResourceUsage>({ ask: 'watch', ...window }, limitMs)
      if (await client.ask<boolean>({ ask: 'ended' }))
        throw new StackError('ERR_HOST', 'a connection ended during the measurement')
      return {
        [BULK]: toGbitPerSecond(used.bytes, used.seconds),
        'processor ms/GB, receiver': (used.cpuUs * 1e6) / used.bytes,
      }
    }
    const inFlight = load === 'handshakes' ? HANDSHAKES_IN_FLIGHT : IN_FLIGHT
    const result = await client.ask<ThroughputResult & LatencyResult>(
      { ask: load, inFlight, ...withoutSignal(times) },
      loadTimeoutMs(times),
    )
    if (load === 'turns') return { [P50]: result.p50Us, [P99]: result.p99Us }
    return { [load === 'handshakes' ? HANDSHAKES : RATE]: result.perSecond }
  }
}

export const scenarioNames = (): string[] => scenarios(makeIdentities()).map(({ name }) => name)
