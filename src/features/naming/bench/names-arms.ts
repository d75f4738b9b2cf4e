/**
 * The arms of `bench names`: a node that answers DNS from its name store, and dnsmasq. Both are reached over the same
 * pair of Ethernet devices.
 */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../../../stack/base/errors.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import type { Arm, ArmProcess, LoadTimes } from '../../../tools/bench/harness/harness.ts'
import { atEnd, type PeerSite } from '../../../tools/bench/harness/peers.ts'
import { DaemonProcess, MeasuringProcess, NodeProcess } from '../../../tools/bench/harness/processes.ts'
import type { BenchSite } from '../../../tools/bench/harness/site.ts'
import { median } from '../../../tools/bench/harness/statistics.ts'
import { runDnsperf } from './dnsperf.ts'
import type { NamesEndOptions, NamesRequest, NotifyTimes } from './names-end.ts'

export const QUERIES = 'queries/s'
export const REPORTED = 'ms to the last watcher'
const SLOWEST = 'slowest ms'

/** Number of warm-up changes. Real stores run for weeks, and V8 is still compiling during the first changes. */
const WARM_CHANGES = 200
/** Extra timeout in ms for the warm-up changes, which are much slower on a busy machine. */
const WARM_MS = 60_000
const SERVICES = 50
const DOMAIN = 'lan'
const DEVICE = 'eth0'
const CLIENT = '10.80.1.1'
const SERVER = '10.80.1.2'
/** Timeout in ms for a server to resolve all services. */
const READY_MS = 20_000
const RETRY_MS = 100

const services = Array.from({ length: SERVICES }, (_, i) => `service-${i}`)

interface BenchEndpoints {
  readonly client: PeerSite
  readonly server: PeerSite
}

/** @param label - lower-case letters */
function createEndpoints(site: BenchSite, label: string): BenchEndpoints {
  const client = atEnd(site.namespace(`${label}client`), 'near')
  const server = atEnd(site.namespace(`${label}server`), 'far')
  site.control(client.namespace, control =>
    control.createVeth(DEVICE, { name: DEVICE, namespace: server.namespace, up: true }, { up: true }),
  )
  return { client, server }
}

const addressAt = (site: BenchSite, { namespace }: PeerSite, address: string): void =>
  site.control(namespace, control => control.addAddress(DEVICE, `${address}/24`))

function nodeOf(site: BenchSite, { namespace }: PeerSite, label: string): NodeProcess {
  const directory = site.directoryOf(label)
  const links = [{ name: DEVICE, driver: 'ethernet' as const, netns: namespace, addresses: [`${SERVER}/24`] }]
  const announce = Object.fromEntries(services.map(name => [name, 80]))
  return new NodeProcess({
    directory,
    end: 'far',
    config: {
      version: 1,
      from: 'anyone',
      name: 'names',
      links,
      services: {
        store: { directory: join(directory, 'store') },
        names: { announce },
        dns: { domain: DOMAIN },
      },
    },
  })
}

function dnsmasq(site: PeerSite): ArmProcess {
  const standaloneArgs = ['--keep-in-foreground', '--conf-file=/dev/null', '--pid-file=', '--user=root']
  const records = services.map(name => `--host-record=${name}.${DOMAIN},${SERVER}`)
  const words = [
    ...standaloneArgs,
    '--no-resolv',
    '--no-hosts',
    `--local=/${DOMAIN}/`,
    '--log-facility=/dev/null',
  ]
  return new DaemonProcess(site, 'dnsmasq', [...words, ...records])
}

export const hasDnsmasq = (): boolean => findProgram(['dnsmasq']) !== null

function queriesArm(
  site: BenchSite,
  name: string,
  title: string,
  { client }: BenchEndpoints,
  server: ArmProcess,
): Arm {
  const file = join(site.directory, 'queries')
  writeFileSync(file, services.map(service => `${service}.${DOMAIN} A\n`).join(''))
  const rate = (seconds: number, signal?: AbortSignal, isTrial = true): Promise<number> =>
    runDnsperf(client, SERVER, file, { seconds, isTrial, signal })
  return {
    name,
    title,
    parts: [server],
    begin: async () => {
      const end = performance.now() + READY_MS
      for (;;)
        try {
          if ((await rate(RETRY_MS / 1_000)) > 0) return
          throw new StackError('ERR_HOST', `${title} answers no query`)
        } catch (error) {
          if (!(error instanceof StackError) || performance.now() > end) throw error
          await delay(RETRY_MS)
        }
    },
    run: async ({ seconds, signal, warmupSeconds, isTrial }: LoadTimes) => {
      if (warmupSeconds > 0) await rate(warmupSeconds, signal)
      return { [QUERIES]: await rate(seconds, signal, isTrial) }
    },
  }
}

export function nodeQueriesArm(site: BenchSite): Arm {
  const ends = createEndpoints(site, 'node')
  addressAt(site, ends.client, CLIENT)
  return queriesArm(site, 'node', 'Putnext node', ends, nodeOf(site, ends.server, 'queries-node'))
}

export function dnsmasqArm(site: BenchSite): Arm {
  const ends = createEndpoints(site, 'dnsmasq')
  addressAt(site, ends.client, CLIENT)
  addressAt(site, ends.server, SERVER)
  return queriesArm(site, 'dnsmasq', 'dnsmasq', ends, dnsmasq(ends.server))
}

export function watchersArm(site: BenchSite, name: string, watchers: number): Arm {
  const { client, server } = createEndpoints(site, `watch${name}`)
  const { namespace } = client
  const stack = { namespace, device: DEVICE, isEthernet: true, address: CLIENT }
  const options: NamesEndOptions = { stack, address: SERVER, watchers }
  const watching = new MeasuringProcess<NamesRequest>(client, 'bench/names-end.js', options)
  const changesFor = (seconds: number, changes = 1): Promise<NotifyTimes> =>
    watching.ask({ seconds, changes }, seconds * 1_000 + WARM_MS)
  return {
    name,
    title: `${counted(watchers, 'client')} of a Putnext node`,
    parts: [nodeOf(site, server, `watched-${name}`), watching],
    run: async ({ seconds, warmupSeconds }, round) => {
      if (warmupSeconds > 0) await changesFor(warmupSeconds, round === 0 ? WARM_CHANGES : 1)
      const reported = await changesFor(seconds)
      return { [REPORTED]: median(reported), [SLOWEST]: Math.max(...reported) }
    },
  }
}
