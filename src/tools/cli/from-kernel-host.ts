/** On a kernel host of a lab, the state directory is read-only. Commands that write there get their own mounts. */
import { spawn } from 'node:child_process'
import { stateDirectory } from '../../node/base/state-dir.ts'
import { enterArgv } from '../../stack/host/enter.ts'
import { rerunInForeground } from '../../stack/host/process/foreground.ts'

const WRITERS = ['node', 'view', 'doctor', 'sim']

/** Runs this command again if it needs that. @returns its exit code, or else null */
export function runWithState(argv: readonly string[], signal: AbortSignal): Promise<number> | null {
  if (process.geteuid?.() !== 0) return null
  const group = argv.find(word => !word.startsWith('-')) ?? ''
  const state = stateDirectory()
  const isReadOnly = state.startsWith('/run/') && process.env['PUTNEXT_OWN_RUN'] !== 'writable'
  if (group !== 'lab' && !(isReadOnly && WRITERS.includes(group))) return null
  const [helper, ...words] = enterArgv(['mounts'], group === 'lab' ? ['detach', '/run'] : ['writable', state])
  const command = [...words, process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const env = { ...process.env, PUTNEXT_OWN_RUN: group === 'lab' ? undefined : 'writable' }
  return rerunInForeground(() => spawn(helper, command, { stdio: 'inherit', env }), signal)
}
