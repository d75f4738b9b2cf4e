/**
 * `putnext bench wireguard`: one TCP connection through a tunnel. The near end is the same in both arms: the kernel's
 * TCP over wireguard-go. The far end is our node, or the same again. Each end has one processor.
 */
import { randomBytes } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { formatKey, KEY_BYTES, KeyPair } from '../../../stack/driver/wireguard/primitives.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { PORT_CHARGEN, PORT_DISCARD } from '../end/services.ts'
import { type Arm, type ArmProcess, type LoadTimes, TIMEOUT_MS } from '../harness/harness.ts'
import { ensurePair, RIGHT_KERNEL } from '../harness/network.ts'
import { buildPeers, outputIn, type PeerSite, runPeer } from '../harness/peers.ts'
import { LoggingProcess, NodeProcess } from '../harness/processes.ts'
import {
  type BenchScenario,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../harness/scenario-run.ts'
import { type BenchSite, requirePrivileges } from '../harness/site.ts'
import { service } from '../tcp/tcp-arms.ts'

const RECEIVE = 'receive Gbit/s'
const SEND = 'send Gbit/s'
const PORT = 51_820
const INSIDE = { near: '10.77.9.1', far: '10.77.9.2' } as const

type TunnelEnd = keyof typeof INSIDE

/** Writes the files of both ends, with new keys. */
function writeConfs({ directory }: BenchSite): Record<TunnelEnd, string> {
  const keys = { near: randomBytes(KEY_BYTES), far: randomBytes(KEY_BYTES) }
  const write = (end: TunnelEnd, other: TunnelEnd, ...more: string[]): string => {
    const file = join(directory, `${end}.conf`)
    const own = ['[Interface]', `PrivateKey = ${formatKey(keys[end])}`, `ListenPort = ${PORT}`]
    const peer = ['[Peer]', `PublicKey = ${formatKey(new KeyPair(keys[other]).publicKey)}`]
    writeFileSync(file, [...own, ...peer, `AllowedIPs = ${INSIDE[other]}/32`, ...more, ''].join('\n'), {
      mode: 0o600,
    })
    return file
  }
  return { near: write('near', 'far', `Endpoint = ${RIGHT_KERNEL}:${PORT}`), far: write('far', 'near') }
}

function wireguardGo(site: BenchSite, peerSite: PeerSite, end: TunnelEnd, conf: string): ArmProcess {
  // The control sockets of all namespaces lie in one folder, by the names of their devices.
  const device = `wg${end}${process.pid}`
  const file = join(site.directory, `${end}.log`)
  const script = 'LOG_LEVEL=verbose exec wireguard-go --foreground "$0" >"$1" 2>&1'
  const daemon = new LoggingProcess(peerSite, ['sh', '-c', script, device, file], {
    file,
    text: 'UAPI listener started',
  })
  return {
    start: async () => {
      await daemon.start()
      await outputIn(peerSite, 'wg', ['setconf', device, conf], TIMEOUT_MS, undefined)
      site.control(peerSite.namespace, control => {
        control.addAddress(device, `${INSIDE[end]}/24`)
        control.setUp(device)
      })
    },
    stop: async () => {
      await daemon.stop()
      rmSync(`/var/run/wireguard/${device}.sock`, { force: true })
    },
  }
}

function arms(site: BenchSite): Arm[] {
  const { left, right } = ensurePair(site, 'wg')
  const confs = writeConfs(site)
  const near = wireguardGo(site, left, 'near', confs.near)
  const run = async (times: LoadTimes): Promise<Record<string, number>> => {
    const load = async (mode: string, port: number): Promise<number> =>
      (await runPeer(left, 'tcp-load', [mode, INSIDE.far, String(port)], times))['gbitPerSecond']!
    return { [RECEIVE]: await load('send', PORT_DISCARD), [SEND]: await load('receive', PORT_CHARGEN) }
  }
  const node = new NodeProcess({
    directory: site.directory,
    end: 'far',
    peerSite: right,
    config: {
      version: 1,
      name: 'wireguard',
      links: [{ name: 'wg0', driver: 'wireguard', file: confs.far, addresses: [`${INSIDE.far}/24`] }],
      services: { discard: { port: PORT_DISCARD }, chargen: { port: PORT_CHARGEN } },
    },
  })
  const kernel = [
    wireguardGo(site, right, 'far', confs.far),
    service(right, 'sink', INSIDE.far, PORT_DISCARD),
    service(right, 'source', INSIDE.far, PORT_CHARGEN),
  ]
  return [
    { name: 'node', title: 'Putnext node', parts: [node, near], run },
    {
      name: 'go',
      title: "the kernel's TCP over wireguard-go",
      isBaseline: true,
      parts: [...kernel, near],
      run,
    },
  ]
}

const BULK: BenchScenario = {
  name: 'bulk',
  title: "one stream through a tunnel over veth, MTU 1420, to and from the kernel's TCP over wireguard-go",
  demands: [RECEIVE, SEND].map(figure => ({ figure, arm: 'node', against: 'go', limit: { atLeast: 0.75 } })),
  arms,
}

/** @throws StackError `ERR_NOT_FOUND` without wireguard-go or wg; see {@link runScenarios} */
export async function run(options: ScenarioOptions = {}): Promise<SuiteReport> {
  requirePrivileges()
  for (const program of ['wireguard-go', 'wg'])
    if (findProgram([program]) === null)
      throw new StackError('ERR_NOT_FOUND', `this measurement needs ${program}`, {
        hint: 'apt-get install wireguard-go wireguard-tools',
      })
  await buildPeers(options)
  return runScenarios('wireguard', [BULK], 2, { rounds: 5, seconds: 2, warmupSeconds: 1, ...options })
}
