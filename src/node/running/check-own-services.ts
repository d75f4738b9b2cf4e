/** The check of a user's services before a node starts: their options are known only after their files have loaded. */

import type { BaseIssue, GenericSchema } from 'valibot'
import type { SigningConfig } from '../base/code-source.ts'
import type { SemanticError } from '../config/semantic-checks.ts'
import type { ServicesConfig } from '../config/services.ts'
import type { Features } from '../features.ts'
import { importFile, noModuleFile, trialCode } from '../modules/module-loader.ts'
import { findModuleFile } from '../modules/module-path.ts'

/**
 * @returns missing files and the mistakes in options, with their paths in a node file
 * @throws StackError `ERR_BAD_CONFIG` for a file that does not load
 */
export async function checkOwnServices(
  features: Features,
  { own }: ServicesConfig,
  directory: string,
  signing?: SigningConfig,
): Promise<SemanticError[]> {
  const found: SemanticError[] = []
  for (const [name, given] of Object.entries(own ?? {})) {
    const entry = ['services', 'own', name]
    if (findModuleFile(given.module, directory) === null) {
      const { message, hint } = noModuleFile(given.module, directory)
      found.push({ path: [...entry, 'module'], message: hint ? `${message}; ${hint}` : message })
      continue
    }
    const { loadOwn } = await import('../services/own/start.ts')
    const code = await trialCode(features, signing, directory)
    const { service, problems } = await loadOwn(given, file => importFile(file, directory, code))
    const schema = service.options as GenericSchema
    for (const { path, issue } of problems) {
      const { formatIssue } = await import('../config/yaml-reader.ts')
      const isValibot = schema['~standard'].vendor === 'valibot'
      const message = isValibot ? formatIssue(issue as BaseIssue<unknown>, path, schema) : issue.message
      found.push({ path: [...entry, ...path], message })
    }
  }
  return found
}
