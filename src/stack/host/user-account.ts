/** Runs a program as another user of this machine. @see passwd(5), group(5) */
import { StackError } from '../base/errors.ts'
import { suggestion } from '../base/text/did-you-mean.ts'
import type { EnterAction } from './enter.ts'
import { readText } from './privilege.ts'

const readRows = (path: string): string[][] =>
  readText(path)
    .split('\n')
    .filter(line => line.includes(':'))
    .map(line => line.split(':'))

/**
 * @param user - a name, or a number, which needs no account
 * @returns the helper's last action, and the variables that a login would set
 * @throws StackError `ERR_NOT_FOUND`
 */
export function asUser(user: string): { readonly action: EnterAction; readonly env: Record<string, string> } {
  const accounts = readRows('/etc/passwd')
  const names = accounts.map(([name]) => name!)
  const isNumber = /^\d{1,10}$/.test(user) && Number(user) < 2 ** 32 - 1
  const account = accounts.find(([name, , uid]) => (isNumber ? uid : name) === user)
  if (account === undefined && !isNumber)
    throw new StackError('ERR_NOT_FOUND', `there is no user ${user} in /etc/passwd`, {
      hint: `write a name such as nobody, or a number${suggestion(user, names)}`,
    })
  const [name = user, , uid = user, gid = user, , home = '/'] = account ?? []
  const groups = readRows('/etc/group').flatMap(([, , id, members = '']) =>
    members.split(',').includes(name) ? id! : [],
  )
  return { action: ['become', uid, [gid, ...groups].join()], env: { USER: name, LOGNAME: name, HOME: home } }
}
