/**
 * `putnext bench nfs`: `nfs-cp` copies a large file to and from our file server and nfs-ganesha. Needs root and a TUN
 * device.
 */
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import {
  type Arm,
  type ArmProcess,
  asBaseline,
  type LoadTimes,
} from '../../../tools/bench/harness/harness.ts'
import { ensurePair, RIGHT_KERNEL, steerPackets, tuneKernel } from '../../../tools/bench/harness/network.ts'
import { atEnd, FAR, NEAR, outputIn, type PeerSite, TUN } from '../../../tools/bench/harness/peers.ts'
import { LoggingProcess, MeasuringProcess, NodeProcess } from '../../../tools/bench/harness/processes.ts'
import {
  type BenchScenario,
  runScenarios,
  type ScenarioOptions,
  type SuiteReport,
} from '../../../tools/bench/harness/scenario-run.ts'
import type { BenchSite } from '../../../tools/bench/harness/site.ts'

const BYTES = 1_000_000_000
const WRITE = 'MB/s written'
const READ = 'MB/s read'
const COPIES = 'user-space copies of a byte read'
const RATIO_MIN = 0.65
/** Timeout per copy in ms, long enough for a busy machine. */
const TIMEOUT_MS = 300_000
const PROGRAMS = { 'nfs-cp': 'libnfs-utils', 'ganesha.nfsd': 'nfs-ganesha nfs-ganesha-vfs', cmp: 'diffutils' }
/** Round-trip copies before measuring, so that V8 compiles and each server opens its resources. */
const WARM_UP_COPIES = 10
/** Size of the warm-up file, as a fraction of the measured file. */
const WARM_UP_PART = 1 / 10
const CHUNK_BYTES = 1024 * 1024
/** Unit of the times in /proc. */
const TICK_MS = 10

interface ServerSetup {
  readonly client: PeerSite
  readonly processes: readonly ArmProcess[]
  readonly server: { readonly pid: number }
  /** URL of the file with this name. */
  readonly url: (name: string) => string
  /** Bytes that the server has copied in user space so far; absent if it does not count them. */
  readonly copied?: () => Promise<number>
}

/** Processor time of a process itself, and of its children that have ended. */
function processorMs(pid: number | 'self'): { readonly own: number; readonly children: number } {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').map(Number)
  const [user, system, childUser, childSystem] = fields.slice(11, 15) as [number, number, number, number]
  return { own: TICK_MS * (user + system), children: TICK_MS * (childUser + childSystem) }
}

/**
 * Holds the memory for the next file until its copy starts. Otherwise a hypervisor reclaims the free memory and gives
 * it back page by page, more slowly than any server writes.
 */
class Reserve {
  private readonly path: string
  private readonly bytes: number

  constructor(path: string, bytes: number) {
    this.path = path
    this.bytes = bytes
  }

  hold(): void {
    if (existsSync(this.path)) return
    const chunk = new Uint8Array(CHUNK_BYTES)
    const file = openSync(this.path, 'w')
    for (let done = 0; done < this.bytes; done += CHUNK_BYTES) writeFileSync(file, chunk)
    closeSync(file)
  }

  /**
   * Frees the memory on the processor that needs it next, because the kernel keeps freed pages per processor.
   * @param place - selects that processor
   */
  async release(site: PeerSite): Promise<void> {
    await outputIn(site, 'rm', ['-f', this.path], TIMEOUT_MS, undefined)
  }
}

function copyArm(site: BenchSite, bytes: number, name: string, title: string, served: ServerSetup): Arm {
  const { client, processes, server, url, copied } = served
  const source = join(site.memory, 'source')
  const back = join(site.memory, 'back')
  const [forCopy, forBack] = ['copy', 'back'].map(
    file => new Reserve(join(site.memory, `for-${file}`), bytes),
  ) as [Reserve, Reserve]
  const copy = (from: string, to: string, signal: AbortSignal | undefined): Promise<string> =>
    outputIn(client, 'nfs-cp', [from, to], TIMEOUT_MS, signal)
  /** @param operation - the operation's name in the figures */
  const timed = async (
    operation: string,
    from: string,
    to: string,
    memory: Reserve,
    user: PeerSite,
    { signal }: LoadTimes,
  ): Promise<Readonly<Record<string, number>>> => {
    await memory.release(user)
    const before = [processorMs('self').children, processorMs(server.pid).own] as const
    const startedAt = performance.now()
    await copy(from, to, signal)
    const ms = performance.now() - startedAt
    const perGb = 1e9 / bytes
    return {
      [`MB/s ${operation}`]: bytes / 1_000 / ms,
      [`ms of the client, a GB ${operation}`]: (processorMs('self').children - before[0]) * perGb,
      [`ms of the server, a GB ${operation}`]: (processorMs(server.pid).own - before[1]) * perGb,
    }
  }
  return {
    name,
    title,
    parts: processes,
    begin: async () => {
      for (const memory of [forCopy, forBack]) memory.hold()
      const small = join(site.memory, 'small')
      writeFileSync(small, '')
      truncateSync(small, Math.ceil(bytes * WARM_UP_PART))
      for (let i = 0; i < WARM_UP_COPIES; i++) {
        await copy(small, url(`small-${i}`), undefined)
        await copy(url(`small-${i}`), back, undefined)
        for (const path of [join(site.memory, 'served', `small-${i}`), back]) rmSync(path)
      }
    },
    run: async times => {
      try {
        const written = await timed('written', source, url('copy'), forCopy, atEnd(client, 'far'), times)
        const before = await copied?.()
        const read = await timed('read', url('copy'), back, forBack, atEnd(client, 'near'), times)
        const after = await copied?.()
        await outputIn(client, 'cmp', [source, back], TIMEOUT_MS, times.signal)
        // Round to a thousandth, so that the few bytes of file handle that the server copies per call do not show.
        const copies =
          before === undefined ? {} : { [COPIES]: Math.round((1_000 * (after! - before)) / bytes) / 1_000 }
        return { ...written, ...read, ...copies }
      } finally {
        for (const path of [join(site.memory, 'served', 'copy'), back]) rmSync(path, { force: true })
        for (const memory of [forCopy, forBack]) memory.hold()
      }
    },
  }
}

function startPutnext(site: BenchSite, directory: string): ServerSetup {
  const peerSite = atEnd(site.namespace('files'), 'near')
  tuneKernel(peerSite)
  steerPackets(peerSite)
  const link = {
    name: TUN,
    driver: 'tun' as const,
    netns: peerSite.namespace,
    addresses: [`${FAR}/24`],
    kernel: { addresses: [`${NEAR}/24`] },
  }
  const nfs = { exports: { data: { directory, squash: 'none' as const } } }
  const config = {
    version: 1 as const,
    name: 'bench',
    from: 'anyone' as const,
    links: [link],
    services: { nfs },
  }
  const node = new NodeProcess({ directory: site.directory, config, end: 'far' })
  return {
    client: peerSite,
    processes: [node],
    server: node,
    url: name => `nfs://${FAR}/data/${name}?nfsport=2049&mountport=2049`,
    copied: async () => {
      const { stack, edge } = (await node.totals()).copies
      return stack.bytes + edge.bytes
    },
  }
}

function startGanesha(site: BenchSite, directory: string): ServerSetup {
  const { left, right } = ensurePair(site, 'ganesha', steerPackets)
  const path = (name: string): string => join(site.directory, name)
  const config = `NFS_CORE_PARAM { Protocols = 3; MNT_Port = 20048; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; }
EXPORT { Export_Id = 1; Path = ${directory}; Pseudo = /data; Protocols = 3; Transports = TCP; Access_Type = RW; Squash = none; SecType = sys; FSAL { Name = VFS; } }
`
  writeFileSync(path('ganesha.conf'), config)
  const words = [
    'ganesha.nfsd',
    '-F',
    '-f',
    path('ganesha.conf'),
    '-L',
    path('ganesha.log'),
    '-p',
    path('ganesha.pid'),
  ]
  const ready = { file: path('ganesha.log'), text: 'NFS SERVER INITIALIZED' }
  const server = new LoggingProcess(right, [...words, '-N', 'EVENT'], ready)
  return {
    client: left,
    processes: [new MeasuringProcess(right, 'bench/rpcbind-end.js', {}), server],
    server,
    url: name => `nfs://${RIGHT_KERNEL}${directory}/${name}?nfsport=2049&mountport=20048`,
  }
}

/** Writes a sparse file in which each chunk begins with its offset, so that a lost or misplaced chunk shows. */
function writeSource(path: string, bytes: number): void {
  const file = openSync(path, 'w')
  for (let at = 0; at < bytes; at += CHUNK_BYTES) writeSync(file, String(at), at)
  closeSync(file)
  truncateSync(path, bytes)
}

const scenario = (bytes: number): BenchScenario => ({
  name: 'copy',
  title: `a file of ${bytes / 1_000_000} MB, to the server and back, by nfs-cp`,
  demands: [
    ...[WRITE, READ].map(figure => ({
      figure,
      arm: 'stack',
      against: 'ganesha',
      limit: { atLeast: RATIO_MIN },
    })),
    { figure: COPIES, arm: 'stack', limit: { atMost: 0 } },
  ],
  arms: site => {
    const directory = join(site.memory, 'served')
    mkdirSync(directory)
    writeSource(join(site.memory, 'source'), bytes)
    return [
      copyArm(
        site,
        bytes,
        'stack',
        "the file server of a node, on the node's stack",
        startPutnext(site, directory),
      ),
      asBaseline(
        copyArm(
          site,
          bytes,
          'ganesha',
          "nfs-ganesha, on the kernel's sockets",
          startGanesha(site, directory),
        ),
      ),
    ]
  },
})

/** @throws StackError `ERR_NOT_FOUND` if a required program is missing; see {@link runScenarios} */
export async function run(options: ScenarioOptions & { readonly bytes?: number } = {}): Promise<SuiteReport> {
  const { bytes = BYTES } = options
  for (const [program, packages] of Object.entries(PROGRAMS))
    if (findProgram([program]) === null)
      throw new StackError('ERR_NOT_FOUND', `there is no ${program}`, { hint: `apt-get install ${packages}` })
  return runScenarios('nfs', [scenario(bytes)], 2, { rounds: 5, seconds: 4, warmupSeconds: 0, ...options })
}
