/** What a client does before it asks a node to push or remove a module. */
import { resolve } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { findModuleFile, isModulePath } from '../modules/module-path.ts'
import type { PlumbingRequest } from '../plumbing/requests.ts'
import type { ControlClient } from './client.ts'

/**
 * Resolves a module's name. If `word` is a file path, or a package that the node lacks, loads it into the node first.
 */
export async function moduleName(
  word: string,
  client: ControlClient,
  older: { readonly allowOlder?: true } = {},
): Promise<string> {
  const file = findModuleFile(word, '.')
  if (!isModulePath(word) && (file === null || (await client.plumbing()).modules.includes(word))) return word
  const { loaded = [] } = await client.change({ op: 'load', file: file ?? resolve(word), ...older })
  if (loaded.length === 1) return loaded[0]!
  throw new StackError('ERR_BAD_ARGUMENT', `${word} brought ${loaded.length} modules: ${loaded.join(', ')}`, {
    hint: 'they are loaded now: push one of them by its name',
  })
}

/** For each essential module, what breaks if it is removed from a link. */
const NEEDED: Readonly<Record<string, string>> = {
  ether: 'without it, IP cannot reach any host on the link, and connections over the link stall',
  bypass: 'the other end keeps sending large frames through it, and they get lost',
}

/** @throws StackError `ERR_PLUMBING` if the request would leave the link unusable */
export async function refuseToCutOff(
  request: PlumbingRequest,
  client: ControlClient,
  hint: string,
): Promise<void> {
  if (request.op !== 'remove' && request.op !== 'pop') return
  const { streams } = await client.plumbing()
  const modules =
    streams.find(({ name }) => name === request.stream)?.instances.filter(one => one.kind === 'module') ?? []
  const leaving = request.op === 'pop' ? modules[0] : modules.find(({ label }) => label === request.module)
  if (leaving === undefined || !Object.hasOwn(NEEDED, leaving.module)) return
  throw new StackError(
    'ERR_PLUMBING',
    `${request.stream} needs ${leaving.label}: ${NEEDED[leaving.module]}`,
    { hint },
  )
}
