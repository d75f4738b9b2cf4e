/**
 * `putnext bench copies`: measures the cost of copies, layers, processes and offload as arms of one experiment
 * (`copies-steps.ts`). As root it runs over TUN devices against the kernel, otherwise between two stacks in one
 * process.
 */

import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import { tryShim } from '../../../stack/host/shim.ts'
import { PORT_DISCARD, PORT_ECHO } from '../end/services.ts'
import { whyNoIntegrity } from '../end/stack.ts'
import { type Arm, measure } from '../harness/harness.ts'
import { describeMachine } from '../harness/machine.ts'
import { buildPeers } from '../harness/peers.ts'
import { describePlacement } from '../harness/placement.ts'
import type { OnProgress } from '../harness/progress.ts'
import { BenchSite, requirePrivileges } from '../harness/site.ts'
import { rotated } from '../harness/statistics.ts'
import { run as runModules } from '../modules/modules.ts'
import {
  type ArmTransfer,
  behindPort,
  type CopiesSite,
  type Figures,
  inProcess,
  kernelSockets,
  nodeSockets,
  rawTun,
} from './copies-arms.ts'
import { METHOD } from './copies-method.ts'
import { copiesResult } from './copies-report.ts'
import type { CopiesArmId, CopiesCheck, CopiesResult, MissingArm } from './copies-result.ts'
import { ARM_TEXTS, IN_PROCESS } from './copies-steps.ts'

export interface CopiesBenchOptions {
  /** Number of rounds. Default: 5. Fewer are inconclusive. */
  readonly rounds?: number
  /** Finish within 90 seconds: use fewer sizes and shorter loads. */
  readonly quick?: boolean
  /** Use two stacks in one process, even if root and TUN devices are available. */
  readonly inproc?: boolean
  /** Arms to measure; all by default. */
  readonly only?: readonly CopiesArmId[]
  /** Path of a module file for one more arm: `g` with this module on the link. */
  readonly module?: string
  /** Options for opening the module; by default those that its tests use. */
  readonly moduleOptions?: Readonly<Record<string, unknown>>
  /** Overrides of the times, for tests. */
  readonly plan?: Partial<CopiesPlan>
  readonly signal?: AbortSignal
  readonly onProgress?: OnProgress
}

/** Message sizes and all durations, so that a run's length is known in advance. */
interface CopiesPlan {
  readonly sizes: readonly number[]
  readonly edgeSizes: readonly number[]
  /**
   * Durations, in field order: a load with messages of {@link MESSAGE_BYTES}, any other load, the round trips, and each
   * point of `bench modules`.
   */
  readonly mainSeconds: number
  readonly seconds: number
  readonly turnSeconds: number
  readonly moduleSeconds: number
  readonly heapMessages: number
  /** Warm-up before each load. `firstWarmupSeconds` applies once, after a process starts. */
  readonly warmupSeconds: number
  readonly firstWarmupSeconds: number
  /** After this many seconds, a slow or busy machine measures only the figures needed to compare the arms. */
  readonly extrasUntilSeconds: number
}

/** Size of the messages by which arms are compared. */
const MESSAGE_BYTES = 64 * 1024
const ROUNDS = 5
const NEEDS_TWO_STACKS = 'the kernel cannot check the hash: "bench copies --inproc" measures it'
const LATE =
  'this machine is slow or busy: to end in time, round trips and other sizes were left out of the last rounds'

const FULL: CopiesPlan = {
  sizes: [64, 4_096, MESSAGE_BYTES, 1_048_576],
  edgeSizes: [64, 256, 1_024, 4_096, MESSAGE_BYTES, 1_048_576],
  mainSeconds: 0.4,
  seconds: 0.15,
  turnSeconds: 0.15,
  moduleSeconds: 0.03,
  heapMessages: 1_000_000,
  warmupSeconds: 0.1,
  firstWarmupSeconds: 0.8,
  extrasUntilSeconds: 300,
}

const QUICK: CopiesPlan = {
  sizes: [64, 4_096, MESSAGE_BYTES],
  edgeSizes: [64, 512, 2_048, 8_192, MESSAGE_BYTES],
  mainSeconds: 0.2,
  seconds: 0.1,
  turnSeconds: 0.1,
  moduleSeconds: 0.015,
  heapMessages: 100_000,
  warmupSeconds: 0.05,
  firstWarmupSeconds: 0.4,
  extrasUntilSeconds: 60,
}

/**
 * Cleans up on failure.
 * @throws StackError `ERR_HOST` if an arm fails, `ERR_PROTOCOL` if the received bytes differ from those sent,
 * `ERR_BAD_ARGUMENT`; or the signal's abort reason
 */
export async function run(options: CopiesBenchOptions = {}): Promise<CopiesResult> {
  const { rounds = ROUNDS, quick = false, inproc = false, only, signal, onProgress } = options
  if (!Number.isInteger(rounds) || rounds < 1)
    throw new StackError('ERR_BAD_ARGUMENT', 'a measurement needs at least one round')
  const plan = { ...(quick ? QUICK : FULL), ...options.plan }
  const begun = performance.now()
  const machine = describeMachine()
  const warnings: string[] = []
  const site = inproc ? null : openSite(warnings)
  const directory = mkdtempSync(join(tmpdir(), 'putnext-copies-'))
  const beside: Beside = { checks: new Map(), missing: [], isLate: false }
  try {
    const ports = site === null ? { kernel: await freePorts(), nodenet: await freePorts() } : {}
    const made = transfersOf(
      { site, directory, ports, module: options.module ?? null, moduleOptions: options.moduleOptions },
      await peersOrWhyNot(onProgress),
    )
    const arms = made
      .filter(([id]) => only?.includes(id) ?? true)
      .flatMap(([id, make]) => {
        if (typeof make !== 'string') return [armOf(id, make(), plan, begun, beside)]
        beside.missing.push({ id, title: ARM_TEXTS[id].title, reason: make })
        return []
      })
      // Run the user's module first, so that a module that passes no data is reported at once.
      .sort((one, other) => Number(other.name === 'own') - Number(one.name === 'own'))
    const times = { seconds: plan.mainSeconds, warmupSeconds: plan.warmupSeconds, signal, onProgress }
    const measured = await measure([{ name: 'copies', arms, keep: true }], {
      ...times,
      rounds,
      stepSeconds: stepSeconds(plan, rounds),
    })
    const modules = await runModules({
      rounds,
      seconds: plan.moduleSeconds,
      heapMessages: plan.heapMessages,
      ...(signal === undefined ? {} : { signal }),
      ...(onProgress === undefined ? {} : { onProgress }),
    })
    if (beside.isLate) warnings.push(LATE)
    return copiesResult({
      machine,
      commit: commitOfThis(),
      commands: commandsOf(options),
      mode: site === null ? 'wire' : 'tun',
      quick,
      method: [...METHOD, site === null ? 'the scheduler placed all processes' : describePlacement()],
      rounds,
      seconds: plan.mainSeconds,
      elapsedSeconds: (performance.now() - begun) / 1_000,
      messageBytes: MESSAGE_BYTES,
      figures: measured.map(({ figure: name, rounds: values }) => {
        const [arm, scenario, figure] = name.split(' ') as [string, string, string]
        return { scenario, arm, figure, rounds: values }
      }),
      checks: beside.checks,
      missing: beside.missing,
      modules,
      warnings,
    })
  } finally {
    site?.close()
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Estimated seconds for one arm in one round. */
function stepSeconds({ sizes, ...plan }: CopiesPlan, rounds: number): number {
  const loads =
    plan.mainSeconds +
    plan.seconds * (sizes.length - 1) +
    plan.turnSeconds +
    plan.warmupSeconds * (sizes.length + 1)
  return loads + (1 + plan.firstWarmupSeconds) / rounds
}

function openSite(warnings: string[]): BenchSite | null {
  try {
    return new BenchSite(requirePrivileges())
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    warnings.push(`without devices: ${error.message}`)
    return null
  }
}

/** @returns the reason the peers are unavailable, or null if they were built */
async function peersOrWhyNot(onProgress: OnProgress | undefined): Promise<string | null> {
  try {
    await buildPeers(onProgress)
    return null
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    return error.message
  }
}

/** Unused ports on the loopback interface. */
async function freePorts(): Promise<Record<string, number>> {
  const ports: Record<string, number> = {}
  for (const port of [PORT_DISCARD, PORT_ECHO]) {
    const server = createServer()
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    ports[port] = (server.address() as { port: number }).port
    await new Promise(resolve => server.close(resolve))
  }
  return ports
}

function commitOfThis(): string | null {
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

function commandsOf({
  rounds,
  quick,
  inproc,
  module,
  moduleOptions = {},
  only,
}: CopiesBenchOptions): string[] {
  const command = [
    'putnext bench copies',
    ...(quick === true ? ['--quick'] : []),
    ...(rounds === undefined ? [] : [`--rounds ${rounds}`]),
    ...(inproc === true ? ['--inproc'] : []),
    ...(module === undefined ? [] : [`--module ${module}`]),
    ...Object.entries(moduleOptions).map(([key, value]) => `'${key}=${JSON.stringify(value)}'`),
    ...(only ?? []),
  ].join(' ')
  return [`${command} --json > copies.json`, `${command} -o copies.html`]
}

type Made = readonly [CopiesArmId, (() => ArmTransfer) | string]

/**
 * Lists each arm by id, with the reason if it cannot run here.
 * @param noPeers - the reason the C programs are unavailable, or null
 */
function transfersOf(shared: CopiesSite, noPeers: string | null): Made[] {
  const { site } = shared
  const needsPeers = (make: () => ArmTransfer): Made[1] => noPeers ?? make
  const onLink = site === null ? (make: () => ArmTransfer): Made[1] => make : needsPeers
  const noHash = site === null ? whyNoIntegrity() : NEEDS_TWO_STACKS
  const ports = ['a', 'b'] as const
  return [
    ...ports.map(
      (id): Made => [
        id,
        tryShim() === null ? 'the port needs the native shim' : onLink(() => behindPort(shared, id)),
      ],
    ),
    ...IN_PROCESS.filter(id => id !== 'own' || shared.module !== null).map(
      (id): Made => [id, id === 'i' && noHash !== null ? noHash : onLink(() => inProcess(shared, id))],
    ),
    ['kernel', needsPeers(() => kernelSockets(shared))],
    ['nodenet', needsPeers(() => nodeSockets(shared))],
    ['rawtun', site === null ? 'there is no device' : needsPeers(() => rawTun(site))],
  ]
}

/** Results of the arms other than figures. */
interface Beside {
  readonly checks: Map<CopiesArmId, CopiesCheck>
  readonly missing: MissingArm[]
  /** Time ran out: some sizes have fewer rounds than others. */
  isLate: boolean
}

/**
 * Builds an arm. One run yields many figures, so each name combines plot line, message size (or `turns`) and quantity.
 */
function armOf(
  id: CopiesArmId,
  transfer: ArmTransfer,
  plan: CopiesPlan,
  begunAt: number,
  beside: Beside,
): Arm {
  const { title } = ARM_TEXTS[id]
  const { sizes, edgeSizes, mainSeconds, turnSeconds, warmupSeconds, firstWarmupSeconds } = plan
  const begin = async (): Promise<void> => {
    const check = await transfer.check?.()
    if (check !== undefined && check.sent !== check.arrived)
      throw new StackError(
        'ERR_PROTOCOL',
        `${title}: other bytes arrived (${check.arrived}) than were sent (${check.sent})`,
      )
    if (check !== undefined) beside.checks.set(id, check)
    // Warm up the JIT.
    const times = { seconds: 0.1, warmupSeconds: firstWarmupSeconds, signal: undefined }
    await transfer.send(MESSAGE_BYTES, times)
  }
  const run: Arm['run'] = async ({ signal }, round) => {
    const found: Record<string, number> = {}
    const put = (line: string, size: number | 'turns', figures: Figures): void => {
      for (const [name, value] of Object.entries(figures)) found[`${line} ${size} ${name}`] = value
    }
    const time = (seconds: number) => ({ seconds, warmupSeconds, signal })
    put(id, MESSAGE_BYTES, await transfer.send(MESSAGE_BYTES, time(mainSeconds)))
    if (performance.now() - begunAt > plan.extrasUntilSeconds * 1_000) {
      beside.isLate = true
      return found
    }
    const others = transfer.onlyBytes === undefined ? sizes.filter(bytes => bytes !== MESSAGE_BYTES) : []
    for (const bytes of rotated(others, round)) put(id, bytes, await transfer.send(bytes, time(plan.seconds)))
    put(id, 'turns', await transfer.pingpong(time(turnSeconds)))
    if (id === 'g')
      for (const bytes of edgeSizes)
        for (const [line, way] of rotated(
          [
            ['write', 'write'],
            ['sendOwned', 'owned'],
          ] as const,
          round,
        ))
          put(line, bytes, await transfer.send(bytes, time(plan.seconds), way))
    return found
  }
  // A failing port or module does not invalidate the results of the other arms.
  const failed = (error: StackError): void => {
    const { message } = error
    if (id === 'own' && !beside.checks.has(id)) throw carriesNothing(error)
    beside.missing.push({ id, title, reason: `it failed: ${message.split('\n')[0]}` })
  }
  const mayFail = id === 'a' || id === 'b' || id === 'own'
  return { name: id, title, parts: transfer.parts, begin, run, ...(mayFail ? { failed } : {}) }
}

/** The error for a module whose first transfer never completed, which leaves nothing to measure. */
function carriesNothing(cause: StackError): StackError {
  return new StackError(
    'ERR_PROTOCOL',
    `no data comes through your module: ${cause.message.split('\n')[0]}`,
    {
      cause,
      hint: 'both its put procedures have to pass messages on, as putnext(q, mp) does; "putnext module check FILE" tests it',
    },
  )
}
