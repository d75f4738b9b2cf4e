/** The page's pings and captures in namespaces. They run as commands, which find their way into a lab without root. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { dirname } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { readEvent } from '../../lab/file/events/events.ts'
import type { FaultEntry, FindingEntry } from '../../node/watch/entries.ts'
import { hostNowUs } from '../../node/watch/host-clock.ts'
import { pingFinding } from '../../node/watch/ping-finding.ts'
import { StackError } from '../../stack/base/errors.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import type { ControlledLab } from './lab-clients.ts'

const PINGS_MAX = 16

function putnext(
  { directory }: ControlledLab,
  words: string[],
  signal?: AbortSignal,
): ChildProcessWithoutNullStreams {
  const env = { ...process.env, PUTNEXT_STATE_DIR: dirname(directory.path) }
  return spawn(process.execPath, [compiledFile('cli/main.js'), ...words], { env, signal })
}

export class PagePings {
  /** Starts, ends and changes of the result that the timeline has yet to show. */
  readonly pending: (FaultEntry | FindingEntry)[] = []
  private readonly running = new Map<string, ChildProcessWithoutNullStreams>()

  /** @param event - `ping A B` or `stop-ping A B` @throws RangeError, StackError */
  async apply(lab: ControlledLab, event: string): Promise<void> {
    const { action, targets, options } = readEvent(lab.features, 'at 0s', event, lab.topology)
    const pair = targets.join()
    if (action === 'stop-ping') return void this.running.get(pair)?.kill()
    if (this.running.has(pair)) return
    if (this.running.size >= PINGS_MAX || Object.keys(options).length > 0)
      throw new StackError('ERR_NOT_SUPPORTED', `the page runs up to ${PINGS_MAX} pings, without options`)
    const child = putnext(lab, ['ping', `${lab.name}/${targets[0]}`, targets[1]!, '--count', '1000000'])
    const show = (action: string): void =>
      void this.pending.push({ type: 'fault', us: hostNowUs(), action, targets, options })
    this.running.set(pair, child)
    show('ping')
    child.on('error', () => {}).on('close', () => this.running.delete(pair) && show('stop-ping'))
    this.followResults(child, targets[0]!, targets[1]!)
    const first = await Promise.race([once(child.stdout, 'data'), text(child.stderr)])
    if (typeof first === 'string' && !child.killed) throw new StackError('ERR_HOST', first.trim())
  }

  /** Reports the first result of `putnext ping`, and each one that differs from the one before. */
  private followResults({ stdout }: ChildProcessWithoutNullStreams, from: string, to: string): void {
    let last = ''
    createInterface(stdout).on('line', line => {
      const [, words, reply] = /^(.*): icmp_seq=\d+( ttl=.*)?$/.exec(line) ?? []
      if (words === undefined) return
      const finding = pingFinding(from, to, reply !== undefined, words === 'no answer' ? undefined : words)
      if (finding.text !== last) this.pending.push({ type: 'finding', us: hostNowUs(), ...finding })
      last = finding.text
    })
  }

  stop(): void {
    for (const child of this.running.values()) child.kill()
  }
}

/** Captures every packet that crosses a node. */
export async function* captureNode(
  lab: ControlledLab,
  node: string,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const child = putnext(lab, ['capture', `${lab.name}/${node}`], signal)
  const ended = Promise.all([text(child.stderr), once(child, 'exit').catch(() => [0])])
  try {
    yield* child.stdout
    const [message, [code]] = await ended
    if (code !== 0) throw new StackError('ERR_HOST', message.trim())
  } finally {
    child.kill()
  }
}
