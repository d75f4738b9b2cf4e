/** The files of a job on a node that runs only signed code. */

import { LIST_SUFFIX, SIGNATURE_SUFFIXES } from '../../../../distributed/trust/signatures/signed-files.ts'
import type { CodeGate } from '../../../../node/base/code-source.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { HOST_NETWORK_VARIABLE } from './job.ts'
import type { File, Order } from './jobs-types.ts'

/** Matches the variables that a job may set. Others, such as LD_PRELOAD or BASH_ENV, can load code. */
const ALLOWED_VARIABLES = /^JOB_/

function refuse(message: string, hint: string): never {
  throw new StackError('ERR_ACCESS', `this node runs only signed programs, and ${message}`, { hint })
}

/**
 * @param ensureFile - returns the path of a job's file
 * @returns the verified bytes of the program and its further files, by name
 * @throws StackError `ERR_ACCESS`
 */
export async function verifiedFiles(
  { command, files, environment }: Order,
  ensureFile: (file: File) => Promise<string>,
  code: CodeGate,
): Promise<ReadonlyMap<string, Uint8Array>> {
  const program = files.find(({ name }) => `./${name}` === command[0])?.name
  if (program === undefined)
    refuse(
      `${command[0]} did not come with the job`,
      'sign a program or script, and submit it: --file PROGRAM -- ./PROGRAM',
    )
  const variable = environment.find(
    ({ name }) => !ALLOWED_VARIABLES.test(name) && name !== HOST_NETWORK_VARIABLE,
  )
  if (variable !== undefined)
    refuse(
      `the variable ${variable.name} could load other code`,
      'use a name that begins with JOB_, or an argument',
    )
  const paths = new Map<string, string>()
  for (const file of files) paths.set(file.name, await ensureFile(file))
  const { contents } = await code.admit(program, name => paths.get(name) ?? null)
  const proofs = [LIST_SUFFIX, ...SIGNATURE_SUFFIXES].map(suffix => program + suffix)
  const extra = files.find(({ name }) => !contents.has(name) && !proofs.includes(name))
  if (extra !== undefined)
    refuse(
      `${extra.name} was not signed with ${program}`,
      `putnext module sign ${program} --with ${extra.name}`,
    )
  return contents
}
