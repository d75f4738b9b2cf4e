/**
 * `putnext bench copies`: measures the cost of copies, layers, processes and offload as arms of one experiment
 * (`copies-steps.ts`). It runs over TUN devices against the kernel if it can, otherwise between two stacks in one
 * process.
 */

import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { quoteIfNeeded } from '../../../stack/base/text/shell.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import { tryShim } from '../../../stack/host/shim.ts'
import { formatBytes } from '../../plot/axis.ts'
import { PORT_DIGEST, PORT_DISCARD, PORT_ECHO, PORT_SINK, PORT_SOURCE } from '../end/services.ts'
import { checkIntegrityModule } from '../end/stack.ts'
import { loadUserCode } from '../end/user-code.ts'
import { workData } from '../end/work-data.ts'
import { type Arm, type LoadTimes, requireSameDigest } from '../harness/harness.ts'
import { describeMachine } from '../harness/machine.ts'
import { buildPeers, type PeerBuild, PeerFailure } from '../harness/peers.ts'
import { describePlacement } from '../harness/placement.ts'
import { measure, type PlannedScenario, type RoundOptions, type SharedArm } from '../harness/rounds.ts'
import { BenchSite } from '../harness/site.ts'
import { ROUNDS_MIN } from '../harness/statistics.ts'
import { run as runModules } from '../modules/modules.ts'
import { loadArms, type UserArm } from './arm-file.ts'
import {
  type ArmTransfer,
  behindPort,
  type CopiesSite,
  type Figures,
  inProcess,
  kernelSockets,
  linuxWork,
  nodeSockets,
  rawTun,
  withWorkloads,
} from './copies-arms.ts'
import { METHOD } from './copies-method.ts'
import { COPIES_DEMANDS, copiesResult } from './copies-report.ts'
import type {
  CopiesArmId,
  CopiesCheck,
  CopiesResult,
  CountedCopies,
  InProcessArm,
  LinuxArm,
  MissingArm,
} from './copies-result.ts'
import { ARM_TEXTS, armName, DIRECTIONS, isUserArm, LINUX_WORK, WORKLOADS } from './copies-steps.ts'
import { countCopies } from './counting-pass.ts'
import type { UserCodeKind } from './user-code-kind.ts'

export interface CopiesBenchOptions extends RoundOptions {
  /** Paths of the files of the user's arms. */
  readonly arms?: readonly string[]
  /** Finish within 90 seconds: use fewer sizes and shorter loads. */
  readonly quick?: boolean
  /** Use two stacks in one process, even if root and TUN devices are available. */
  readonly inproc?: boolean
  /** Built-in arms to measure; all by default. */
  readonly only?: readonly CopiesArmId[]
  /** Measure only the cost of one copy: the arms `h` and `g`, with messages of 64 KiB. */
  readonly extraCopy?: boolean
  /** Path of a module file for the arm `own`. Without `arms`, only `own` and its baseline `g` then run. */
  readonly module?: string
  /** Options for opening the module; by default those that its tests use. */
  readonly moduleOptions?: Readonly<Record<string, unknown>>
  /** Overrides of the times, for tests. */
  readonly plan?: Partial<CopiesPlan>
}

/** Message sizes and all durations, so that a run's length is known in advance. */
interface CopiesPlan {
  readonly rounds: number
  readonly workloads: typeof WORKLOADS
  /** Fraction of the rounds that have the workloads. */
  readonly workShare: number
  readonly sizes: readonly number[]
  readonly edgeSizes: readonly number[]
  /**
   * Durations, in field order: a load with messages of {@link MESSAGE_BYTES}, a workload or a load of writes, a point
   * of the charts by message size, the round trips, and each point of `bench modules`.
   */
  readonly mainSeconds: number
  readonly seconds: number
  readonly sizeSeconds: number
  readonly turnSeconds: number
  readonly moduleSeconds: number
  readonly heapMessages: number
  /** Warm-up before each load. `firstWarmupSeconds` applies once, after a process starts. */
  readonly warmupSeconds: number
  readonly firstWarmupSeconds: number
}

/** Size of the messages by which arms are compared. */
const MESSAGE_BYTES = 64 * 1024
/** Typical time to start and verify an arm, and the time that a slice takes beyond its load. For the first estimate. */
const START_SECONDS = 0.6
const SLICE_EXTRA_SECONDS = 0.04
const NEEDS_TWO_STACKS = 'the kernel cannot check the hash: "bench copies --inproc" measures it'
const NODE_PEER = 'the other end runs on Node.js instead of C, which may limit the throughput'
const LATE_WARNING =
  'this machine is slow or busy: to end in time, workloads, round trips and other sizes were left out of the last rounds'

const FULL: CopiesPlan = {
  rounds: 9,
  workloads: WORKLOADS,
  workShare: 0.6,
  sizes: [64, 4_096, MESSAGE_BYTES, 1_048_576],
  edgeSizes: [64, 256, 1_024, 4_096, MESSAGE_BYTES, 1_048_576],
  mainSeconds: 1,
  seconds: 1,
  sizeSeconds: 0.25,
  turnSeconds: 0.25,
  moduleSeconds: 0.02,
  heapMessages: 100_000,
  warmupSeconds: 0.02,
  firstWarmupSeconds: 0.6,
}

const QUICK: CopiesPlan = {
  rounds: 10,
  workloads: WORKLOADS,
  workShare: 0.6,
  sizes: [64, 4_096, MESSAGE_BYTES],
  edgeSizes: [64, 512, 2_048, 8_192, MESSAGE_BYTES],
  mainSeconds: 0.05,
  seconds: 0.03,
  sizeSeconds: 0.03,
  turnSeconds: 0.03,
  moduleSeconds: 0.01,
  heapMessages: 100_000,
  warmupSeconds: 0.015,
  firstWarmupSeconds: 0.3,
}

/** Changes to a plan for a run that measures only a module. */
const MODULE_ONLY: Partial<CopiesPlan> = {
  workloads: WORKLOADS.filter(({ name }) => name in DIRECTIONS),
  sizes: [MESSAGE_BYTES],
  edgeSizes: [],
  workShare: 1,
}

/** A quick run of a module has few loads, so they can be longer. */
const QUICK_MODULE: Partial<CopiesPlan> = { mainSeconds: 0.1, seconds: 0.1 }

const EXTRA_COPY_ONLY: Partial<CopiesPlan> = { workloads: [], sizes: [MESSAGE_BYTES], edgeSizes: [] }

/** `seconds` becomes the duration of the main loads, and the other loads change in proportion. */
function makePlan(
  { quick, extraCopy, seconds, plan: given }: CopiesBenchOptions,
  isModuleOnly: boolean,
): CopiesPlan {
  const plan = {
    ...(quick ? QUICK : FULL),
    ...(isModuleOnly && { ...MODULE_ONLY, ...(quick && QUICK_MODULE) }),
    ...(extraCopy && EXTRA_COPY_ONLY),
    ...given,
  }
  const factor = seconds === undefined ? 1 : seconds / plan.mainSeconds
  for (const key of ['seconds', 'sizeSeconds', 'turnSeconds', 'moduleSeconds'] as const) plan[key] *= factor
  return { ...plan, mainSeconds: seconds ?? plan.mainSeconds }
}

export { needsUserNamespace } from '../harness/site.ts'

/** True for a tunnel or a protocol, which runs between two stacks. */
export const isDeviceless = async (module: string, options: unknown): Promise<boolean> =>
  (await loadUserCode(module, options)).kind !== 'modules'

/**
 * Cleans up on failure.
 * @throws StackError `ERR_HOST` if an arm fails, `ERR_PROTOCOL` if the received bytes differ from those sent,
 * `ERR_BAD_ARGUMENT`; or the signal's abort reason
 */
export async function run(features: Features, options: CopiesBenchOptions = {}): Promise<CopiesResult> {
  const { quick = false, inproc = false, decideSeconds = 0, signal, onProgress } = options
  const isModuleOnly = options.module !== undefined && !options.arms?.length
  const plan = makePlan(options, isModuleOnly)
  const pair = isModuleOnly ? (['g', 'own'] as const) : options.extraCopy ? (['g', 'h'] as const) : undefined
  const { rounds = plan.rounds } = options
  const only: readonly CopiesArmId[] | undefined = options.only ?? pair
  refuseBadOptions(options, rounds)
  const own = await loadArms(features, options.arms ?? [])
  const startedAt = performance.now()
  const machine = describeMachine()
  const warnings = new Set<string>()
  const { kind, comparison } = await kindToMeasure(options)
  const site = inproc || kind !== 'modules' ? null : openSite(warnings)
  const directory = mkdtempSync(join(tmpdir(), 'putnext-copies-'))
  const sideResults: SideResults = { checks: new Map(), missing: [] }
  try {
    const file = join(directory, 'records')
    writeFileSync(file, workData())
    const noPeersReason = isModuleOnly && site === null ? null : await tryBuildPeers(options)
    if (noPeersReason !== null && site !== null) warnings.add(`${NODE_PEER}: ${noPeersReason}`)
    // First, so that the estimate of the time left covers all that follows.
    const modules = pair ? null : await timeModules(plan, options)
    const ports = site === null && !isModuleOnly ? await freePorts() : {}
    const arms = listTransfers(features, { site, directory, file, ports, noPeersReason }, own, options, kind)
      .filter(([id]) => !(id in ARM_TEXTS) || (only?.includes(id as CopiesArmId) ?? true))
      .flatMap(([id, make]) => {
        if (typeof make !== 'string') return [makeArm(id, make(), plan, sideResults)]
        sideResults.missing.push(missingArm(id, make))
        return []
      })
    // Start the user's arms first, so that one that passes no data is reported at once.
    const shared = arms.toSorted((one, other) => Number(isUserArm(other.name)) - Number(isUserArm(one.name)))
    const figures = await measure(planScenarios(arms, plan), {
      rounds,
      seconds: plan.seconds,
      warmupSeconds: plan.warmupSeconds,
      stepSeconds: plan.seconds + plan.warmupSeconds + SLICE_EXTRA_SECONDS,
      decideSeconds,
      shared,
      signal,
      onProgress,
      onLate: () => warnings.add(LATE_WARNING),
    })
    const measured = arms.filter(({ name }) => figures.some(({ arm }) => arm === name))
    const counted = await countAll(userArmsAndBaselines(measured, own), plan, options, warnings)
    return copiesResult({
      machine,
      commit: currentCommit(),
      commands: formatCommands(options),
      mode: site === null ? 'wire' : 'tun',
      quick,
      ...(comparison !== undefined && { comparison }),
      method: [...METHOD, site === null ? 'the scheduler placed all processes' : describePlacement()],
      rounds,
      seconds: plan.mainSeconds,
      elapsedSeconds: (performance.now() - startedAt) / 1_000,
      messageBytes: MESSAGE_BYTES,
      figures,
      counted,
      own,
      ...sideResults,
      modules,
      warnings: [...warnings],
    })
  } finally {
    site?.close()
    rmSync(directory, { recursive: true, force: true })
  }
}

function refuseBadOptions({ extraCopy, module, arms }: CopiesBenchOptions, rounds: number): void {
  if (!Number.isInteger(rounds) || rounds < 1)
    throw new StackError('ERR_BAD_ARGUMENT', 'a measurement needs at least one round')
  if (extraCopy && (module !== undefined || arms?.length))
    throw new StackError('ERR_BAD_ARGUMENT', '--extra-copy measures only two built-in variants', {
      hint: 'leave it out to measure your own module or variant',
    })
}

/** @throws StackError if the file has nothing to measure, or cannot be compared with the variants */
async function kindToMeasure({
  module,
  moduleOptions,
  arms,
}: CopiesBenchOptions): Promise<{ kind: UserCodeKind; comparison?: string }> {
  if (module === undefined) return { kind: 'modules' }
  const own = await loadUserCode(module, moduleOptions)
  if (own.kind === 'datagrams' && arms?.length)
    throw new StackError('ERR_BAD_ARGUMENT', 'variants run over TCP, and cannot be compared with datagrams', {
      hint: 'leave out --arm',
    })
  return own
}

function timeModules(plan: CopiesPlan, options: CopiesBenchOptions): ReturnType<typeof runModules> {
  const { rounds = plan.rounds, signal, onProgress } = options
  onProgress?.('timing modules and calls on messages')
  return runModules({
    rounds: Math.min(rounds, ROUNDS_MIN),
    seconds: plan.moduleSeconds,
    heapMessages: plan.heapMessages,
    ...(signal === undefined ? {} : { signal }),
  })
}

/** @returns the user's arms and their baselines */
function userArmsAndBaselines(arms: readonly RunningArm[], own: readonly UserArm[]): RunningArm[] {
  const baselines = arms.map(({ name }) =>
    name === 'own' ? 'g' : own.find(arm => arm.name === name)?.against,
  )
  return arms.filter(({ name }) => isUserArm(name) || baselines.includes(name))
}

/** A failure is only a warning, because the times are still valid. */
async function countAll(
  arms: readonly RunningArm[],
  { workloads }: CopiesPlan,
  { signal, onProgress }: CopiesBenchOptions,
  warnings: Set<string>,
): Promise<CountedCopies[]> {
  const counted: CountedCopies[] = []
  for (const arm of workloads.length === 0 ? [] : arms) {
    onProgress?.(`counting the copies of ${arm.title}`)
    try {
      counted.push(...(await countCopies(arm.name, arm.countable!(), workloads, signal)))
    } catch (error) {
      signal?.throwIfAborted()
      if (!(error instanceof StackError)) throw error
      warnings.add(`copies could not be counted: ${error.message}`)
    }
  }
  return counted
}

function openSite(warnings: Set<string>): BenchSite | null {
  try {
    return new BenchSite()
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    warnings.add(`without devices: ${error.message}`)
    return null
  }
}

/** @returns the reason the peers are unavailable, or null if they were built */
async function tryBuildPeers(options: PeerBuild): Promise<string | null> {
  try {
    await buildPeers(options)
    return null
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    return error.message
  }
}

/** Unused ports on the loopback interface, for each arm on kernel sockets. */
async function freePorts(): Promise<CopiesSite['ports']> {
  const ports: Record<string, Record<string, number>> = {}
  // All stay open until the end, so that no port is chosen twice.
  const servers: Server[] = []
  for (const id of ['kernel', 'nodenet', ...Object.keys(LINUX_WORK)])
    for (const port of [PORT_DIGEST, PORT_DISCARD, PORT_ECHO, PORT_SOURCE, PORT_SINK]) {
      const server = createServer()
      servers.push(server)
      await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
      ports[id] = { ...ports[id], [port]: (server.address() as AddressInfo).port }
    }
  for (const server of servers) await new Promise(resolve => server.close(resolve))
  return ports
}

function currentCommit(): string | null {
  // If we are installed in another project, git would report that project's commit.
  if (!existsSync(join(PACKAGE_ROOT, '.git'))) return null
  try {
    const text = execFileSync('git', ['rev-parse', 'HEAD'], {
      cwd: PACKAGE_ROOT,
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    return String(text).trim()
  } catch {
    return null
  }
}

function formatCommands(options: CopiesBenchOptions): string[] {
  const { rounds, seconds, quick, extraCopy, inproc, arms = [], module, moduleOptions = {}, only } = options
  const command = [
    'putnext bench copies',
    ...(quick === true ? ['--quick'] : []),
    ...(rounds === undefined ? [] : [`--rounds ${rounds}`]),
    ...(seconds === undefined ? [] : [`--seconds ${seconds}`]),
    ...(extraCopy === true ? ['--extra-copy'] : []),
    ...(inproc === true ? ['--inproc'] : []),
    ...arms.map(file => `--arm ${quoteIfNeeded(file)}`),
    ...(module === undefined ? [] : [`--module ${quoteIfNeeded(module)}`]),
    ...Object.entries(moduleOptions).map(([key, value]) => `'${key}=${JSON.stringify(value)}'`),
    ...(only ?? []),
  ].join(' ')
  return [`${command} --json > copies.json`, `${command} -o copies.html`]
}

type TransferEntry = readonly [string, (() => ArmTransfer) | string]

const WITHOUT_COPIES = { read: 'messages', write: 'messages' } as const

/** Lists each arm by id, with the reason if it cannot run here. Arms that are compared stand close together. */
function listTransfers(
  features: Features,
  shared: CopiesSite,
  own: readonly UserArm[],
  { module, moduleOptions }: CopiesBenchOptions,
  kind: UserCodeKind,
): TransferEntry[] {
  const by = kind === 'datagrams' ? kind : 'messages'
  const { site, noPeersReason } = shared
  const needsPeers = (make: () => ArmTransfer): TransferEntry[1] => noPeersReason ?? make
  const noHash = site === null ? checkIntegrityModule(features) : NEEDS_TWO_STACKS
  const portEntry = (id: 'a' | 'b'): TransferEntry => [
    id,
    tryShim() === null ? 'the port needs the native addon' : () => behindPort(shared, id),
  ]
  const inProcessEntry = (id: InProcessArm): TransferEntry => [id, () => inProcess(shared, id)]
  return [
    portEntry('a'),
    portEntry('b'),
    noHash === null ? inProcessEntry('i') : ['i', noHash],
    ...(['c', 'd', 'e', 'f', 'p', 'q'] as const).map(inProcessEntry),
    ['read-write', () => withWorkloads(shared, 'readwrite', { read: 'copy', write: 'copy' })],
    inProcessEntry('h'),
    ['g', () => withWorkloads(shared, 'g', WITHOUT_COPIES, {}, by)],
    ...(module === undefined
      ? []
      : [
          ['own', () => withWorkloads(shared, 'own', WITHOUT_COPIES, { module, moduleOptions }, by)] as const,
        ]),
    ...own.map(
      (arm, i): TransferEntry => [arm.name, () => withWorkloads(shared, `user${'i'.repeat(i)}`, arm)],
    ),
    ['kernel', needsPeers(() => kernelSockets(shared))],
    ...Object.keys(LINUX_WORK).map(
      (id): TransferEntry => [id, needsPeers(() => linuxWork(shared, id as LinuxArm))],
    ),
    ['nodenet', needsPeers(() => nodeSockets(shared))],
    ['rawtun', site === null ? 'there is no device' : needsPeers(() => rawTun(site))],
  ]
}

/** Results of the arms other than figures. */
interface SideResults {
  readonly checks: Map<string, CopiesCheck>
  readonly missing: MissingArm[]
}

type RunningArm = Required<Omit<SharedArm, 'isBaseline' | 'verify'>> & ArmTransfer

function missingArm(id: string, reason: string): MissingArm {
  return { id, title: ARM_TEXTS[id as CopiesArmId]?.title ?? id, reason }
}

const supportsWork = ({ work, onlyWork }: ArmTransfer, kind: string): boolean =>
  work !== undefined && (onlyWork?.includes(kind) ?? true)

function makeArm(id: string, transfer: ArmTransfer, plan: CopiesPlan, sideResults: SideResults): RunningArm {
  // Only the arms in JavaScript need a warm-up, for the JIT.
  const isC = id === 'kernel' || id === 'rawtun' || id in LINUX_WORK
  const warmupSeconds = isC ? 0 : plan.firstWarmupSeconds
  const workloads = plan.workloads.filter(({ work }) => !isC && supportsWork(transfer, work))
  const brief = { seconds: 0.01, warmupSeconds: warmupSeconds * 0.8, signal: undefined }
  let hasStarted = false
  const begin = async (): Promise<void> => {
    const check = await transfer.check?.()
    if (check !== undefined) {
      requireSameDigest(check)
      sideResults.checks.set(id, check)
    }
    for (const workload of workloads) await transfer.work!(workload, brief)
    await transfer.send?.(MESSAGE_BYTES, { ...brief, warmupSeconds })
    hasStarted = true
  }
  const failed = (cause: StackError): void => {
    if (isUserArm(id) && !hasStarted) throw noDataError(id, cause)
    // A failing port, arm file or offer of the kernel does not invalidate the results of the other arms.
    if (id in ARM_TEXTS && !(id in LINUX_WORK) && id !== 'a' && id !== 'b')
      throw new StackError(cause.code, `${armName(id)}: ${cause.message}`, { cause })
    const [reason] = (cause instanceof PeerFailure ? cause.reason : cause.message).split('\n')
    sideResults.missing.push({ ...missingArm(id, `it failed: ${reason}`), hasFailed: true })
  }
  const startSeconds = isC
    ? SLICE_EXTRA_SECONDS
    : (START_SECONDS + warmupSeconds) * (1 + workloads.length / 2)
  return { ...transfer, name: id, title: armName(id), begin, startSeconds, failed }
}

function planScenarios(arms: readonly RunningArm[], plan: CopiesPlan): PlannedScenario[] {
  const each = (some: readonly RunningArm[], load: (arm: RunningArm, times: LoadTimes) => Promise<Figures>) =>
    some.map((arm): Arm => {
      const { name, title, failed } = arm
      return { name, title, failed, parts: [], run: times => load(arm, times) }
    })
  const senders = arms.filter(({ send }) => send !== undefined)
  const messages = (bytes: number): PlannedScenario => {
    const able = senders.filter(({ onlyBytes = bytes }) => onlyBytes === bytes)
    const sends = each(able, (arm, times) => arm.send!(bytes, times))
    return {
      name: String(bytes),
      title: `messages of ${formatBytes(bytes)}`,
      share: 1 / 4,
      seconds: plan.sizeSeconds,
      arms: sends,
    }
  }
  const standard = arms.filter(({ name }) => name === 'g')
  const writes = (bytes: number): PlannedScenario => {
    const armsForMode = (mode: 'write' | 'owned', name: string): Arm[] =>
      each(standard, (arm, times) => arm.send!(bytes, times, mode)).map(arm => ({ ...arm, name }))
    const modeArms = [...armsForMode('write', 'write'), ...armsForMode('owned', 'sendOwned')]
    return { name: String(bytes), title: `writes of ${formatBytes(bytes)}`, share: 0.85, arms: modeArms }
  }
  const turns = each(senders, (arm, times) => arm.pingpong!(times))
  return [
    { ...messages(MESSAGE_BYTES), share: 1, seconds: plan.mainSeconds, demands: COPIES_DEMANDS },
    ...plan.sizes.filter(bytes => bytes !== MESSAGE_BYTES).map(messages),
    { name: 'turns', title: 'round trips', share: 1 / 4, seconds: plan.turnSeconds, arms: turns },
    ...plan.edgeSizes.map(writes),
    ...plan.workloads.map(workload => {
      const able = arms.filter(arm => supportsWork(arm, workload.work))
      return {
        ...workload,
        share: plan.workShare,
        arms: each(able, (arm, times) => arm.work!(workload, times)),
      }
    }),
  ]
}

/** The error for a user's arm that fails its first transfers, which leaves nothing to measure. */
function noDataError(id: string, cause: StackError): StackError {
  const summary =
    id === 'own' ? 'no data comes through your module' : `the arm "${id}" does not carry the data`
  const reason = /(?:^\w*Error|\w*Error: ).*/m.exec(cause.message)?.[0] ?? cause.message.split('\n')[0]
  return new StackError('ERR_PROTOCOL', `${summary}: ${reason}`, {
    cause,
    hint: 'both put procedures of a module have to pass the same bytes on, as putnext(q, mp) does; a module that must be at both ends of a link needs --inproc; "putnext module check FILE" tests the modules that a file exports',
  })
}
