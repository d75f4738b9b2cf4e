/** The check of a user's services before a node starts: their options are known only after their files have loaded. */
import type { Contradiction } from './config-meaning.ts'
import type { ServicesConfig } from './config-services.ts'
import { importFile } from './module-loader.ts'

/**
 * @returns the mistakes in their options, with their paths in a node file
 * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` for a file that does not load
 */
export async function checkOwnServices({ own }: ServicesConfig, directory: string): Promise<Contradiction[]> {
  const found: Contradiction[] = []
  for (const [name, given] of Object.entries(own ?? {})) {
    const { loadOwn } = await import('../service/own/start.ts')
    const { problems } = await loadOwn(given, file => importFile(file, directory))
    for (const { path, message } of problems)
      found.push({ path: ['services', 'own', name, ...path], message })
  }
  return found
}
