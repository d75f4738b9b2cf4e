/**
 * Causes a fault in a lab in namespaces by running `putnext lab fault`. That command finds its way into the user
 * namespace of a lab without root, and its work does not hold up the page.
 */

import { execFile } from 'node:child_process'
import { dirname } from 'node:path'
import { readEvent } from '../../lab/file/events/events.ts'
import { StackError } from '../../stack/base/errors.ts'
import { deserializeStackError } from '../../stack/base/serialized-error.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import type { ControlledLab } from './lab-clients.ts'

/**
 * @param event - an event in the words of a lab file
 * @returns the command's warnings
 * @throws RangeError; the command's StackError
 */
export function injectFault(
  { features, name, topology, directory }: ControlledLab,
  event: string,
): Promise<string[]> {
  const { action, targets, options } = readEvent(features, 'at 0s', event, topology)
  const values = Object.entries(options).map(pair => pair.join('='))
  const words = ['lab', 'fault', '--json', '--lab', name, action, ...targets, ...values]
  const env = { ...process.env, PUTNEXT_STATE_DIR: dirname(directory.path) }
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [compiledFile('cli/main.js'), ...words], { env }, (error, stdout, stderr) =>
      error === null ? resolve(parseWarnings(stdout)) : reject(parseError(stdout, stderr)),
    )
  })
}

const parseWarnings = (stdout: string): string[] => JSON.parse(stdout).result.warnings ?? []

function parseError(stdout: string, stderr: string): StackError {
  try {
    const { error } = JSON.parse(stdout)
    return deserializeStackError(error.code === 'ERR_USAGE' ? { ...error, code: 'ERR_BAD_ARGUMENT' } : error)
  } catch {
    return new StackError('ERR_HOST', `"putnext lab fault" failed: ${stderr.trim()}`)
  }
}
