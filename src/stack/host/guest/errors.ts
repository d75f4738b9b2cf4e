/** Explains why a guest's program does not start, with the remedy. */

import { existsSync, statSync } from 'node:fs'
import { StackError } from '../../base/errors.ts'
import { hostError } from '../host-error.ts'
import type { NamespaceStep } from '../namespace-failure.ts'
import { findProgram } from '../privilege.ts'

/** The program itself cannot be run. */
export class GuestStartError extends StackError {
  /** As in a shell: 127 if the program was not found. */
  readonly exitCode: 126 | 127 = this.code === 'ERR_NOT_FOUND' ? 127 : 126
}

export function startFailure(step: NamespaceStep, errno: number, command: string, cwd: string): StackError {
  if (step !== 'exec')
    return hostError(step === 'cwd' ? `change to ${cwd}` : 'start a program in the guest', errno)
  const { code, message, hint } = hostError(`run ${command}`, errno, {
    ENOENT:
      command.includes('/') && existsSync(command)
        ? {
            meaning: 'its interpreter was not found',
            hint: 'check its first line, also for a carriage return',
          }
        : { meaning: 'command not found', hint: 'check the name and PATH' },
    EACCES: { meaning: 'permission denied', hint: 'it must be a file that you may execute (chmod +x)' },
  })
  return new GuestStartError(code, message, hint === undefined ? {} : { hint })
}

const SET_ID = 0o6000

/** @returns why this program may have failed only because it ran in a guest, or null */
export function setIdFailure(command: string): string | null {
  const path = command.includes('/') ? command : findProgram([command])
  if (path === null || !existsSync(path) || (statSync(path).mode & SET_ID) === 0 || process.geteuid!() === 0)
    return null
  return `${command} cannot change its user or group in an ordinary user's guest; run putnext exec as root, as with sudo`
}
