/** Runs the peers of `native-shims/bench` and ping(8) inside a namespace, and reads the peers' one-line JSON output. */
import { type ChildProcess, execFile, type SpawnOptions, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { promisify } from 'node:util'
import { SPIN_US } from '../../../node/loop/loop.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { insideNamespace } from '../../../stack/host/namespace.ts'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import type { Shim } from '../../../stack/host/shim.ts'
import { type LoadTimes, loadTimeoutMs } from './harness.ts'
import { unlessStarved } from './loads.ts'
import { type End, onProcessor } from './placement.ts'
import type { OnProgress } from './progress.ts'

/** Device name, kernel address and far address, in every namespace with a single device. */
export const TUN = 'tun0'
export const NEAR = '10.77.1.1'
export const FAR = '10.77.1.2'
export const FAR_V6 = 'fd77:1::2'

export const BUILD_SCRIPT = 'scripts/build-peers'
/** The script's exit code if the compiler rejects a source. */
const EXIT_COMPILE_ERROR = 3
/** Time in microseconds that C peers busy-poll before they sleep. At least as long as a node's loop spins. */
export const LINGER_US = 1.5 * SPIN_US

/** The argument of a peer that runs until it is stopped. */
export const HOUR = '--seconds=3600'

const PEERS = ['udp-load', 'tun-echo', 'tcp-load', 'tun-tcp', 'syn-flood', 'copy-work', 'one-way'] as const
/** Those beyond `PEERS` are built only where their libraries are, so callers check that they exist. */
export type PeerProgram = (typeof PEERS)[number] | 'rpc-load' | 'sqlite-load' | 'tun-gvisor' | 'tun-lwip'

export const peerPath = (name: PeerProgram): string => `${PACKAGE_ROOT}build/peers-bin/${name}`

export interface PeerBuild {
  readonly onProgress?: OnProgress | undefined
  readonly signal?: AbortSignal | undefined
}

/**
 * Compiles the peers if a source is newer, and reports progress if that will be slow.
 * @throws StackError `ERR_NOT_FOUND` if a peer is missing and cannot be built, or its newer source does not compile
 */
export async function buildPeers({ onProgress, signal }: PeerBuild = {}): Promise<void> {
  signal?.throwIfAborted()
  if (!PEERS.every(name => existsSync(peerPath(name))))
    onProgress?.("compiling the benchmark's C programs (only on the first run)")
  try {
    await promisify(execFile)(`${PACKAGE_ROOT}${BUILD_SCRIPT}`, { signal })
  } catch (cause) {
    signal?.throwIfAborted()
    const { code, stderr = '' } = cause as { code?: unknown; stderr?: string }
    const isBroken = code === EXIT_COMPILE_ERROR
    if (!isBroken && PEERS.every(name => existsSync(peerPath(name)))) return
    throw new StackError('ERR_NOT_FOUND', `the measuring peers cannot be built: ${stderr.trim() || cause}`, {
      cause,
      hint: isBroken
        ? "fix the compiler's errors, or set CC to another compiler"
        : `${BUILD_SCRIPT} needs a C compiler`,
    })
  }
}

/** Where a peer runs. */
export interface PeerSite {
  readonly shim: Shim
  /** Path of a network namespace. */
  readonly namespace: string
  /** Pins the peer to the processor of this end. By default the scheduler decides. */
  readonly end?: End
}

/** Returns `peerSite` pinned to the processor of `end`. */
export const atEnd = (peerSite: PeerSite, end: End): PeerSite => ({ ...peerSite, end })

/**
 * Spawns a process in a namespace, which it inherits from the spawning thread.
 * @param peerSite - null for this process's namespace
 */
export function spawnIn(
  peerSite: PeerSite | null,
  command: string,
  args: readonly string[],
  options: SpawnOptions,
): ChildProcess {
  const begin = (): ChildProcess => spawn(...onProcessor(peerSite?.end, command, args), options)
  return peerSite === null ? begin() : insideNamespace(peerSite.shim, peerSite.namespace, begin)
}

interface ProcessResult {
  readonly code: number | null
  /** How the program ended, in words that follow its name. */
  readonly ending: string
  readonly stdout: string
  readonly stderr: string
}

export const describeExit = (code: number | null, signal: NodeJS.Signals | null): string =>
  signal === null ? `ended with exit code ${code}` : `was killed by ${signal}`

/** Runs a program to completion. Kills it on timeout or when `signal` is aborted. */
async function runIn(
  peerSite: PeerSite | null,
  command: string,
  args: readonly string[],
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<ProcessResult> {
  signal?.throwIfAborted()
  const child = spawnIn(peerSite, command, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  const kill = (): void => void child.kill('SIGKILL')
  let isLate = false
  const timer = setTimeout(() => {
    isLate = true
    kill()
  }, timeoutMs)
  signal?.addEventListener('abort', kill, { once: true })
  try {
    const [stdout, stderr, [code, killedBy]] = await Promise.all([
      readAllText(child.stdout!),
      readAllText(child.stderr!),
      once(child, 'close') as Promise<[number | null, NodeJS.Signals | null]>,
    ])
    signal?.throwIfAborted()
    const exitText = isLate ? `timed out after ${timeoutMs / 1_000} s` : describeExit(code, killedBy)
    return { code, ending: exitText, stdout, stderr }
  } finally {
    clearTimeout(timer)
    signal?.removeEventListener('abort', kill)
  }
}

async function readAllText(stream: NodeJS.ReadableStream): Promise<string> {
  let text = ''
  for await (const chunk of stream) text += String(chunk)
  return text
}

/** Runs a program to completion. @returns its output @throws StackError `ERR_HOST` if it failed */
export async function outputIn(
  peerSite: PeerSite | null,
  command: string,
  args: readonly string[],
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<string> {
  const { code, ending, stdout, stderr } = await runIn(peerSite, command, args, timeoutMs, signal)
  if (code === 0) return stdout
  const output = (stderr || stdout).trim().slice(-500)
  throw new StackError('ERR_HOST', `${command} ${ending}${output && `: ${output}`}`)
}

/** A peer program has reported an error, or has not ended with success. */
export class PeerFailure extends StackError {
  /** The message without the command. */
  readonly reason: string

  constructor(command: readonly string[], reason: string) {
    super('ERR_HOST', `${command.join(' ')}: ${reason}`)
    this.reason = reason
  }
}

/**
 * Runs a load for the given time.
 * @returns the numbers of its last line of JSON, which are NaN if the load starved
 * @throws StackError `ERR_HOST` if it failed
 */
export async function runPeer(
  peerSite: PeerSite | null,
  name: PeerProgram,
  args: readonly string[],
  times: LoadTimes,
): Promise<Record<string, number>> {
  const { seconds, warmupSeconds, signal } = times
  const all = [...args, `--seconds=${seconds}`, `--warmup=${warmupSeconds}`]
  const { code, ending, stdout, stderr } = await runIn(
    peerSite,
    peerPath(name),
    all,
    loadTimeoutMs(times),
    signal,
  )
  const last = stdout.trim().split('\n').at(-1) ?? ''
  const reported: Record<string, number> = last.startsWith('{')
    ? JSON.parse(last, (_, value) => value ?? Number.NaN)
    : {}
  if (code === 0 && reported['error'] === undefined) return unlessStarved(reported, times)
  throw new PeerFailure([name, ...args], String(reported['error'] ?? (stderr.trim() || ending)))
}

/** The summary that ping(8) prints in its last lines. */
export interface PingResult {
  readonly address: string
  readonly sent: number
  readonly received: number
  readonly lost: number
}

/**
 * Runs `ping -f`, which sends each request as soon as the previous one is answered.
 * @returns null if no ping(8) with flood mode is available
 */
export async function floodPing(
  peerSite: PeerSite,
  address: string,
  count: number,
  signal?: AbortSignal,
): Promise<PingResult | null> {
  const ping = findProgram(['ping'])
  if (ping === null) return null
  const args = ['-f', '-q', '-n', '-c', String(count), address]
  const ended = await runIn(peerSite, ping, args, 60_000 + count * 20, signal)
  const parsed = parsePing(ended.stdout)
  return parsed === null ? null : { address, ...parsed }
}

/** @param text - the output of iputils ping(8) @returns null if the text is not in that format */
export function parsePing(text: string): Omit<PingResult, 'address'> | null {
  const match = /^(\d+) packets transmitted, (\d+) received/m.exec(text)
  if (match === null) return null
  const sent = Number(match[1])
  const received = Number(match[2])
  return { sent, received, lost: sent - received }
}
