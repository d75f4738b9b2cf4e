/** Reads a part's folder: its lesson, its labs and its checks. */
import { readFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Lesson, Opening } from '../../../../tools/timeline/api-types.ts'
import { parseLesson } from './lesson.ts'
import { type PartName, partFile } from './parts.ts'

/** Gets the student's module, and throws if it is wrong. */
export type ExerciseCheck = (exercise: unknown) => unknown

/** The exports of a part's `check.mjs`. Paths are relative to its folder. */
export interface PartMaterial {
  readonly lab?: string
  /** Labs by name, in place of `lab`. The first one is the default. */
  readonly labs?: Readonly<Record<string, string>>
  readonly opening?: Opening
  /** Checks by the sentence that must hold. */
  readonly checks: Readonly<Record<string, ExerciseCheck>>
}

export function readLesson(part: PartName): Lesson {
  return parseLesson(readFileSync(partFile(part, 'README.md'), 'utf8'))
}

export function loadMaterial(part: PartName): Promise<PartMaterial> {
  return import(pathToFileURL(partFile(part, 'check.mjs')).href)
}

/** The paths of a part's labs, by name. A single lab has the name of its part. */
export function labsOf(part: PartName, { lab, labs }: PartMaterial): Map<string, string> {
  return new Map(Object.entries(labs ?? { [part]: lab! }).map(([name, path]) => [name, partFile(part, path)]))
}

/** @throws StackError `ERR_BAD_ARGUMENT` if the part has no lab of this name */
export function chooseLab(labs: ReadonlyMap<string, string>, name: string | undefined): string {
  const names = [...labs.keys()]
  const path = labs.get(name ?? names[0]!)
  if (path !== undefined) return path
  throw new StackError('ERR_BAD_ARGUMENT', `this part has no lab "${name}"`, {
    hint: `it has: ${names.join(', ')}`,
  })
}
