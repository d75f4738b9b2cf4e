/** Recognises the control socket of a lab's node that runs on another machine. The lab's launcher passes it through. */
import { readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { attempt } from './attempt.ts'

export function isRemoteNode(control: string): boolean {
  const lab = attempt(() => JSON.parse(readFileSync(join(dirname(control), 'lab.json'), 'utf8')))
  return lab?.machines?.here === null
}

/** @throws StackError `ERR_NOT_SUPPORTED` for a node on another machine, since IPC needs shared memory */
export function refuseRemoteAttach(control: string): void {
  if (!isRemoteNode(control)) return
  const node = `${basename(dirname(control))}/${basename(control, '.sock')}`
  throw new StackError('ERR_NOT_SUPPORTED', `cannot attach to ${node}, which is on another machine`, {
    hint: `start the program on that machine, with "putnext run ${node} -- COMMAND" or "putnext lab exec ${node} -- COMMAND"`,
  })
}
