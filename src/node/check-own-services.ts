/** The check of a user's services, for dry runs: their options are known only after their files have loaded. */
import type { ServicesConfig } from './config-services.ts'
import { importFile } from './module-loader.ts'

/**
 * @param node - path of the node in a lab file, for messages
 * @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG`, as the start of the node would
 */
export async function checkOwnServices({ own }: ServicesConfig, directory: string, node = ''): Promise<void> {
  if (own === null) return
  const { loadOwn } = await import('../service/own/start.ts')
  for (const [name, given] of Object.entries(own))
    await loadOwn(`${node}services.own.${name}`, given, file => importFile(file, directory))
}
