/**
 * The thread of the stall monitor. It logs where a stalled main thread is, and ends the process for a signal that the
 * main thread cannot handle. A signal that was handled has begun an orderly shutdown, which may take any time.
 * The build makes it one file of CommonJS.
 */
import { write } from 'node:fs'
import { createRequire } from 'node:module'
import { setTimeout as delay } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import { endBySignal, isAtBreakpoint, locationInUsersCode, logInMain, runningNode } from './interrupt-main.ts'
import { type LogLevel, logLine } from './process-log.ts'
import { HEARTBEAT_MS, type MonitorData } from './stall-monitor.ts'
import { SLOT } from './stall-slots.ts'

/** Checks without a heartbeat that make a stall. They are counted, so that the time of a SIGSTOP is not. */
const STALL_CHECKS = 5
/** Time in ms for the main thread to handle a signal that has just arrived, and for a line to be written. */
const GRACE_MS = 250
const STDERR = 2

const { shared, signals, ownFolder } = workerData as MonitorData
const read = (slot: number): number => Atomics.load(shared, slot)

let listenedSignals: readonly NodeJS.Signals[] = []
let receivedSignals = 0
let lastSignal: NodeJS.Signals = 'SIGTERM'
let missedHeartbeats = 0
/** The reports that were already logged for the current stall. */
let reported: 'nothing' | 'place' | 'second-signal' = 'nothing'

function onSignal(name: NodeJS.Signals): void {
  receivedSignals++
  lastSignal = name
}

function listenFor(names: readonly NodeJS.Signals[]): void {
  for (const name of listenedSignals) if (!names.includes(name)) process.off(name, onSignal)
  for (const name of names) if (!listenedSignals.includes(name)) process.on(name, onSignal)
  listenedSignals = names
  Atomics.add(shared, SLOT.signalLists, 1)
  Atomics.notify(shared, SLOT.signalLists)
}

/** A full pipe must not stop this thread too. */
async function log(level: LogLevel, name: string, text: string): Promise<void> {
  const line = logLine(level, name, text, read(SLOT.isJson) === 1)
  if (read(SLOT.hasListener) === 1 && (await logInMain(line.trimEnd()))) return
  await Promise.race([new Promise(resolve => write(STDERR, line, resolve)), delay(GRACE_MS)])
}

async function reportLocation(location: string): Promise<void> {
  reported = 'place'
  const node = read(SLOT.hasListener) === 1 ? await runningNode() : null
  const where = node === null ? location : `${location} in the node ${node}`
  if (await isAtBreakpoint())
    await log('info', 'node.stalled', `a debugger has paused the process at ${where}`)
  else await log('error', 'node.stalled', `the process is stuck at ${where}, probably in an endless loop`)
}

async function checkStall(): Promise<void> {
  const [heartbeats, signalsBefore] = [read(SLOT.beats), receivedSignals]
  const isSignalled = (): boolean => signalsBefore > read(SLOT.handledSignals)
  if (!isSignalled() && (reported === 'place' || read(SLOT.reports) === 0)) return
  if (isSignalled()) await delay(GRACE_MS)
  const location = await locationInUsersCode(ownFolder)
  if (read(SLOT.beats) !== heartbeats) return
  if (location !== null && reported !== 'place') await reportLocation(location)
  if (!isSignalled()) return
  // Putnext's own work and system calls come to an end, and the signal is handled then.
  if (location !== null || signalsBefore > 1) {
    await log('error', 'node.aborted', `${lastSignal} ends the stalled process without an orderly shutdown`)
    await endBySignal(lastSignal)
  } else if (reported === 'nothing') {
    reported = 'second-signal'
    await log('warn', 'node.stalled', 'the process is too busy to shut down; a second signal ends it at once')
  }
}

const isOrphan = (): boolean => read(SLOT.parent) !== 0 && read(SLOT.parent) !== process.ppid

async function watchHeartbeats(): Promise<never> {
  for (let heartbeats = read(SLOT.beats); ; heartbeats = read(SLOT.beats)) {
    await delay(HEARTBEAT_MS)
    if (read(SLOT.beats) === heartbeats && isOrphan()) await endBySignal('SIGTERM')
    if (read(SLOT.beats) === heartbeats && ++missedHeartbeats >= STALL_CHECKS) await checkStall()
    if (read(SLOT.beats) === heartbeats) continue
    missedHeartbeats = 0
    if (reported !== 'nothing') await log('info', 'node.resumed', 'the process answers again')
    reported = 'nothing'
  }
}

// Node connects `process.on` to signals only on the main thread, with these two functions.
const { startListeningIfSignal, stopListeningIfSignal } = createRequire(__filename)('internal/process/signal')
;(process as NodeJS.EventEmitter)
  .on('newListener', startListeningIfSignal)
  .on('removeListener', stopListeningIfSignal)
listenFor(signals)
parentPort!.on('message', listenFor).postMessage('listening')
void watchHeartbeats()
