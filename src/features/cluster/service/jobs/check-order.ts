/** Validates a job's order: its command, files and resource requests. */
import { StackError } from '../../../../stack/base/errors.ts'
import { type Order, TASKS } from './jobs-types.ts'
import { RETRIES_MAX, TIMEOUT_MS_MAX } from './limits.ts'

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function checkOrder({ command, files, environment, nodes, cpus, retries, timeoutMs }: Order): void {
  const need = (isGood: boolean, label: string): void => {
    if (!isGood) throw new StackError('ERR_BAD_ARGUMENT', label)
  }
  need((command[0] ?? '') !== '', 'a job needs a command')
  need(!command.some(word => word.includes('\0')), 'a command and its arguments must not contain a NUL byte')
  need(nodes >= 1 && nodes <= TASKS, `a job runs on 1 to ${TASKS} nodes`)
  need(cpus >= 1, 'a job needs at least one CPU')
  need(retries <= RETRIES_MAX, `a job can be retried at most ${RETRIES_MAX} times`)
  need(timeoutMs <= TIMEOUT_MS_MAX, 'a job may run for at most 30 days')
  const names = new Set<string>()
  for (const { name } of files) {
    need(
      name !== '' && name !== '.' && name !== '..' && !/[/\0]/.test(name),
      `"${name}" is not a name of a file`,
    )
    need(!names.has(name), `two files are named ${name}`)
    names.add(name)
  }
  for (const { name, value } of environment)
    need(/^[^=\0]+$/.test(name) && !value.includes('\0'), `"${name}" is not a name of a variable`)
}
