/** Loads a job's steps: modules, programs, or built-in reducers. */

import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { VerifiedModule } from '../../../../../node/base/code-source.ts'
import { StackError } from '../../../../../stack/base/errors.ts'
import { type JobSpec, type Step, StepKind } from '../mapreduce-types.ts'
import { combineBy } from '../task/collect.ts'
import { functionMapper } from '../task/mapper.ts'
import { foldReducer, functionReducer, identityReducer } from '../task/reducer.ts'
import type { JobSteps } from '../task/task.ts'
import { type Functions, foldOf, isFold } from './functions.ts'
import { programCombine, programMapper, programReducer } from './program-steps.ts'

/** The modules of a job by their paths, on a node that runs only signed code. */
export type VerifiedSteps = ReadonlyMap<string, VerifiedModule>

/** @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_ARGUMENT` */
export async function loadSteps(
  { map, combine, reduce, folder }: Pick<JobSpec, 'map' | 'combine' | 'reduce' | 'folder'>,
  verified?: VerifiedSteps,
): Promise<JobSteps> {
  const mapping = await loadFunctions(map, verified)
  const reducing = reduce.what === map.what ? mapping : await loadFunctions(reduce, verified)
  const combining = combine.what === reduce.what ? reducing : await loadFunctions(combine, verified)
  if (map.kind === StepKind.MODULE && mapping.map === undefined && mapping.mapBytes === undefined)
    throw missingExportError(map, 'map', 'export function map(line, emit) { ... }')
  const reducer = reducing.reduce
  if (reduce.kind === StepKind.MODULE && reducer === undefined)
    throw missingExportError(
      reduce,
      'reduce',
      "export function reduce(key, values, emit) { ... }, or export const reduce = 'sum'",
    )
  const own = combining.combine ?? (typeof combining.reduce === 'function' ? combining.reduce : undefined)
  const combiner =
    combine.kind === StepKind.PROGRAM
      ? programCombine(combine.what, folder)
      : own === undefined
        ? null
        : combineBy(own)
  return {
    mapper: map.kind === StepKind.PROGRAM ? programMapper(map.what, folder) : functionMapper(mapping),
    isProgram: map.kind === StepKind.PROGRAM,
    isProgramReducer: reduce.kind === StepKind.PROGRAM,
    fold: isFold(reducer) ? reducer : null,
    combine: combine.kind === StepKind.NOTHING ? null : combiner,
    reducer:
      reduce.kind === StepKind.PROGRAM
        ? programReducer(reduce.what, folder)
        : reducer === undefined
          ? identityReducer
          : isFold(reducer)
            ? foldReducer(reducer)
            : functionReducer(reducer),
  }
}

const missingExportError = ({ what: label }: Step, name: string, example: string): StackError =>
  new StackError('ERR_BAD_ARGUMENT', `${label} exports no ${name}`, { hint: example })

async function loadFunctions({ kind, what: label }: Step, verified?: VerifiedSteps): Promise<Functions> {
  if (kind === StepKind.FOLD) return { reduce: foldOf(label)! }
  if (kind !== StepKind.MODULE) return {}
  if (verified !== undefined) {
    const { prepareVerified } = await import('../../../../../distributed/trust/signatures/memory-import.ts')
    return (await prepareVerified(verified.get(label)!).run()) as Functions
  }
  const path = resolve(label)
  if (!existsSync(path))
    throw new StackError('ERR_NOT_FOUND', `${path} cannot be read`, {
      hint: 'modules and inputs lie in a folder that all workers see',
    })
  return (await import(pathToFileURL(path).href)) as Functions
}
