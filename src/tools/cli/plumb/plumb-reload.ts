/** `putnext plumb NODE reload FILE`: replaces a running module with its edited version, once or after each change. */

import { existsSync, realpathSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient } from '../../../node/control/client.ts'
import { withImports } from '../../../node/modules/imported-paths.ts'
import { findModuleFile } from '../../../node/modules/module-path.ts'
import type { Reloaded } from '../../../node/modules/reload.ts'
import { lineInFile } from '../../../stack/base/stack-trace.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import type { Invocation } from '../command.ts'
import { noteRemotePath } from '../remote/node-target.ts'

/** Interval in ms for polling the file. */
const POLL_MS = 200

export async function reload(
  { args, out, signal }: Invocation,
  client: ControlClient,
  name: string,
): Promise<void> {
  const file = findModuleFile(name, '.') ?? resolve(name)
  noteRemotePath(out, client, file)
  const once = async (): Promise<readonly Reloaded[]> => {
    const { reloaded = [] } = await client.change({ op: 'reload', file, ...allowOlderOption(args) })
    for (const warning of reloaded[0]?.warnings ?? []) out.warn(warning)
    return reloaded
  }
  if (!args.flag('watch')) {
    const reloaded = await once()
    return out.report({ reloaded }, () => reloaded.map(reloadedText).join('\n'))
  }
  out.note(`watching ${file}: press Ctrl-C to stop`)
  const faults = new Faults(client, file)
  await faults.poll()
  let seen: string | undefined
  let reloads = 0
  while (!signal.aborted) {
    const changed = fingerprint(file) ?? seen
    if (changed !== seen || seen === undefined) {
      seen = changed ?? ''
      try {
        for (const one of await once()) out.line(reloadedText(one))
        reloads++
      } catch (error) {
        // Keep watching, since the user can fix an error in the file. But if the node is gone, `status` throws.
        await client.status()
        out.warn((error as Error).message)
      }
    }
    for (const fault of await faults.poll()) out.warn(fault)
    await delay(POLL_MS, undefined, { signal }).catch(() => {})
  }
  out.report({ reloads })
}

export interface AllowOlderOption {
  readonly allowOlder?: true
}

export const allowOlderOption = (args: Invocation['args']): AllowOlderOption =>
  args.flag('allow-older') ? { allowOlder: true } : {}

/** Changes with a module, its imports or its signature; undefined while an editor has removed the file. */
function fingerprint(file: string): string | undefined {
  const files = [...withImports([file]), `${file}.minisig`, `${file}.sig`]
  const times = files.map(one =>
    existsSync(one) ? statSync(one, { throwIfNoEntry: false })?.mtimeMs : undefined,
  )
  return times[0] === undefined ? undefined : times.join()
}

function reloadedText({ module, instances, current, restored, fallen, kind }: Reloaded): string {
  if (kind === 'queue') return `${module}: a link gets this version when its impairment changes`
  if (kind === 'congestion') return `${module}: new connections get this version`
  if (kind === 'protocol')
    return `${module}: this version runs now; only a transport's open connections keep theirs`
  const done = [
    instances > 0 ? `${counted(instances, 'instance')} replaced` : '',
    restored > 0 ? `${counted(restored, 'instance')} restored, with the previous options` : '',
    fallen > 0 ? `${fallen} failed at once` : '',
  ].filter(Boolean)
  if (done.length > 0) return `${module}: ${done.join(', ')}`
  if (current > 0) return `${module}: this version runs already`
  return `${module}: loaded; no instance is running`
}

/** Collects the node's reports of exceptions thrown by the modules of this file. */
class Faults {
  private readonly client: ControlClient
  private readonly file: string
  private last = 0

  constructor(client: ControlClient, file: string) {
    this.client = client
    this.file = file
  }

  /** Returns the faults since the previous call. */
  async poll(): Promise<string[]> {
    // A restarted node numbers its events from 1 again.
    const events = await this.client.events(this.last).catch(() => null)
    this.last = events === null ? 0 : (events.at(-1)?.number ?? this.last)
    return (events ?? [])
      .filter(({ name }) => name === 'stream.module-fault')
      .flatMap(({ text }) => this.relevantLines(text))
  }

  /** Summarizes a fault: its message, and the first stack frame in the module's file, or else in one that it imports. */
  private relevantLines(text: string): string[] {
    const [message] = text.split('\n')
    const paths = withImports([this.file]).flatMap(file => {
      const line = lineInFile(text, existsSync(file) ? realpathSync(file) : file)
      return line === null ? [] : `${message}\n  at ${file}:${line}`
    })
    return paths.slice(0, 1)
  }
}
