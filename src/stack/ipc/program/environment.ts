/** Adds the preload to a Node.js program's environment, and detects commands that drop it. */
import { basename } from 'node:path'
import { distFile } from '../../host/package-path.ts'

/** The option that loads the preload. Quoted, so that NODE_OPTIONS accepts a path with spaces. */
const preloadOption = (): string =>
  `--require="${distFile('ipc/program/preload.js').replace(/["\\]/g, '\\$&')}"`
/** Matches the preload of any installation, because two preloads in one program would interfere. */
const ANY_PRELOAD = /ipc\/program\/preload\.js/
const SHELLS_AND_ENV = /^((ba|da|z|k|a)?sh|env)$/
const SETS_OPTIONS = /(^|[\s;&|(])NODE_OPTIONS=/
const KEEPS_OPTIONS = /\$\{?NODE_OPTIONS|cross-env/
const CLEARS_OPTIONS = /\benv\s+(-i|-|--ignore-environment|-u\s*NODE_OPTIONS)\s|\bunset\s+NODE_OPTIONS\b/
const PERMISSION_OPTION = /^--permission(-audit)?$/
/** The usual options of Node whose value may be the next word. */
const TAKES_VALUE = /^(-[epr]|--eval|--print|--require|--import|--allow-fs-(read|write))$/

/** @param options - a value of NODE_OPTIONS */
export function withPreload(options: unknown): string {
  const text = String(options ?? '')
  return ANY_PRELOAD.test(text) ? text : `${text} ${preloadOption()}`.trimStart()
}

/** Detects a shell or `env` command that would drop the preload from the environment. @returns a warning, or null */
export function dropsPreload(words: readonly string[]): string | null {
  if (!SHELLS_AND_ENV.test(basename(String(words[0])))) return null
  const line = words.join(' ')
  const isPreserved = KEEPS_OPTIONS.test(line) || ANY_PRELOAD.test(line)
  if (!CLEARS_OPTIONS.test(line) && (!SETS_OPTIONS.test(line) || isPreserved)) return null
  return 'a command replaces NODE_OPTIONS, so Node programs in it use the kernel\'s sockets, not the node\'s. Write NODE_OPTIONS="$NODE_OPTIONS ..." there'
}

/** The permission model disables `process.binding`, the only way to the handles of Node's sockets. */
export const PERMISSION_REFUSAL =
  "a program under Node's permission model cannot use a node's sockets. Run it without --permission"

/**
 * Detects a `node` command with the permission model. Node may not even let it read the preload, which would say so.
 */
export function hasPermissionModel([program, ...words]: readonly string[]): boolean {
  if (!/^node(js)?$/.test(basename(String(program)))) return false
  const isOption = (word: string, i: number): boolean =>
    word.startsWith('-') || TAKES_VALUE.test(words[i - 1] ?? '')
  const end = words.findIndex((word, i) => word === '--' || !isOption(String(word), i))
  return words.slice(0, end < 0 ? undefined : end).some(word => PERMISSION_OPTION.test(word))
}

/**
 * By default the primary of `node:cluster` accepts all connections, so their data would pass through its processor
 * alone. With this setting each worker accepts its own.
 * @param processors - of the node
 */
export const clusterEnvironment = (processors: number): Record<string, string> =>
  processors > 1 ? { NODE_CLUSTER_SCHED_POLICY: 'none' } : {}
