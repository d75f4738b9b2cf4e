/** Checks the user's map and reduce steps before a job begins. */

import { statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { importFile } from '../../../../node/modules/module-loader.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { isExecutable } from '../../../../stack/host/privilege.ts'
import { type JobSpec, type Step, StepKind } from '../../service/mapreduce/mapreduce-types.ts'
import { type Functions, shellWordIn, splitArguments } from '../../service/mapreduce/steps/functions.ts'
import { loadSteps } from '../../service/mapreduce/steps/load-steps.ts'

/**
 * Checks the steps on this machine, since workers see the same files and programs.
 * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG`, `ERR_BAD_ARGUMENT`
 */
export async function checkSteps(spec: JobSpec): Promise<void> {
  const { map, combine, reduce, folder } = spec
  for (const { kind, what: label } of [map, combine, reduce]) {
    if (kind === StepKind.MODULE) await load(label, folder)
    if (kind === StepKind.PROGRAM) checkProgram(label, folder)
  }
  await loadSteps(spec)
}

/** Loads a module. Uses `importFile` only after a failure: it reports the failing line, but has to start a thread. */
const load = (path: string, folder: string): Promise<unknown> =>
  import(pathToFileURL(path).href).catch(() => importFile(path, folder))

/** Returns the default reduce step: the map module's own `reduce` export, if it has one. */
export async function defaultReduce({ map, folder }: JobSpec): Promise<Step | null> {
  if (map.kind !== StepKind.MODULE) return null
  const { reduce } = (await load(map.what, folder)) as Functions
  return reduce === undefined ? null : map
}

function checkProgram(command: string, folder: string): void {
  const shellWord = shellWordIn(command)
  if (shellWord !== null)
    throw new StackError('ERR_BAD_ARGUMENT', `there is no shell that understands "${shellWord}"`, {
      hint: `write sh -c '${command.replaceAll("'", '"')}'`,
    })
  const name = splitArguments(command)[0] ?? ''
  const folders = (process.env['PATH'] ?? '').split(':')
  const here = resolve(folder, name)
  if (isExecutable(here) || (!name.includes('/') && folders.some(each => isExecutable(join(each, name)))))
    return
  if (statSync(here, { throwIfNoEntry: false })?.isFile() === true)
    throw new StackError('ERR_ACCESS', `${name} cannot be run`, { hint: `chmod +x ${name}` })
  throw new StackError('ERR_NOT_FOUND', `there is no program ${name}`, {
    hint: 'give a module, as words.mjs, a program, or a reducer that is built in: sum, min, max',
  })
}
