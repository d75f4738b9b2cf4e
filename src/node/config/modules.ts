/** The key `modules` of node and lab files: files to load, and the keys that must have signed all code. */

import * as v from 'valibot'
import type { SigningConfig } from '../base/code-source.ts'
import { trustedKeys } from '../services/options.ts'

const text = v.pipe(v.string(), v.nonEmpty())

export const signedEntries = {
  trusted: trustedKeys,
  files: v.pipe(
    v.optional(v.array(text), []),
    v.description('Files or installed packages to load. Paths are relative to this file'),
  ),
  allowOlder: v.pipe(
    v.optional(v.boolean(), false),
    v.description('Accept a version that is older than the one loaded last'),
  ),
}

export const MODULES_FORMS = 'must be a list of files, or {trusted: [KEY], files: [FILE]}'

export const modulesSchema = v.union(
  [
    v.array(text),
    v.strictObject({
      ...signedEntries,
      versions: v.pipe(
        v.optional(text),
        v.description(
          'File in which the node keeps the versions that it loaded; NAME.versions.json beside this file',
        ),
      ),
    }),
  ],
  MODULES_FORMS,
)

/** Splits the key, so that `modules` of a checked configuration is always the list of files. */
export function splitModules(
  modules: v.InferOutput<typeof modulesSchema>,
  node: string,
): { modules: string[]; signing?: SigningConfig } {
  if (Array.isArray(modules)) return { modules }
  const { files, trusted, allowOlder, versions = `${node}.versions.json` } = modules
  return { modules: files, signing: { trusted, allowOlder, versions } }
}
