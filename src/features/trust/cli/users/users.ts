/** `putnext user` and `putnext group`: the users of a store, their groups, and the keys that groups may use. */

import { changePeople, readAuthRecords } from '../../../../distributed/store/client/users.ts'
import { keyOf, prefixEnd } from '../../../../distributed/store/protocol/bytes.ts'
import { STORE_PORT } from '../../../../distributed/store/protocol/port.ts'
import { refuseIf } from '../../../../distributed/store/protocol/refusal.ts'
import {
  type KeyPermission,
  AuthChangeKind as Kind,
  type PasswordHash,
  type StoreV1Client,
} from '../../../../distributed/store/protocol/store-types.ts'
import { checkName, ROOT } from '../../../../distributed/store/users/records.ts'
import { existingTicketPaths } from '../../../../node/control/signing/ticket-paths.ts'
import { HostRandom } from '../../../../stack/base/host-random.ts'
import { tableText } from '../../../../stack/base/text/table.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../../tools/cli/remote/node-target.ts'
import { keyText, storeApi } from '../../../shared/cli/remote/node-store.ts'
import { storeAddresses } from '../../../shared/cli/remote/store-address.ts'
import type { NodeAccess } from '../../access.ts'
import { hashPassword, scryptOnThread } from '../../service/users/passwords.ts'
import { readNewPassword } from './password.ts'

/** Hashes on this machine, so that the store never sees the password. */
async function newHash(invocation: Invocation, name: string): Promise<PasswordHash | null> {
  if (invocation.args.flag('no-password')) return null
  return hashPassword(scryptOnThread, new HostRandom(), await readNewPassword(invocation, name))
}

function nameOf({ args }: Invocation, argument: 'NAME' | 'GROUP'): string {
  const name = args.required(argument)
  checkName(name, argument === 'NAME' ? 'user-empty' : 'role-empty')
  return name
}

const groupsText = (groups: readonly string[]): string =>
  groups.length === 0 ? 'in no group' : `in ${groups.join(', ')}`

export const userAdd: CommandRun = async invocation => {
  const { args, out } = invocation
  const api = storeApi(invocation)
  const name = nameOf(invocation, 'NAME')
  const groups = [...new Set(args.strings('group'))].sort()
  for (const group of groups) checkName(group, 'role-empty')
  // Ask first, so that no password is typed in vain.
  const { users } = await readAuthRecords(api)
  refuseIf(
    users.some(user => user.name === name),
    'user-taken',
  )
  const password = await newHash(invocation, name)
  await changePeople(api, { kind: Kind.ADD_USER, user: { name, password, roles: groups } })
  out.report({ name, groups }, `added ${name}, ${groupsText(groups)}`)
  if (![...users.flatMap(({ roles }) => roles), ...groups].includes(ROOT))
    out.warn(
      'this store has no administrator, so every caller may change its users: add one with --group root',
    )
}

export const userRemove: CommandRun = async invocation => {
  const name = nameOf(invocation, 'NAME')
  await changePeople(storeApi(invocation), { kind: Kind.REMOVE_USER, removedUser: name })
  invocation.out.report({ name }, `removed ${name}`)
}

export const userPasswd: CommandRun = async invocation => {
  const api = storeApi(invocation)
  const name = nameOf(invocation, 'NAME')
  await groupsOf(api, name)
  const password = await newHash(invocation, name)
  await changePeople(api, { kind: Kind.SET_PASSWORD, newPassword: { user: name, password } })
  invocation.out.report({ name }, `${name} has ${password === null ? 'no password now' : 'a new password'}`)
}

/** @throws StoreRefusal `user-missing` */
async function groupsOf(api: StoreV1Client, name: string): Promise<readonly string[]> {
  const user = (await readAuthRecords(api)).users.find(one => one.name === name)
  refuseIf(user === undefined, 'user-missing')
  return user!.roles
}

async function ensureGroup({ out }: Invocation, api: StoreV1Client, group: string): Promise<void> {
  checkName(group, 'role-empty')
  if ((await readAuthRecords(api)).roles.some(({ name }) => name === group)) return
  await changePeople(api, { kind: Kind.ADD_ROLE, addedRole: group })
  out.note(`${group} is a new group`)
}

export const userGroups: CommandRun = async invocation => {
  const { args, out } = invocation
  const api = storeApi(invocation)
  const name = nameOf(invocation, 'NAME')
  const before = await groupsOf(api, name)
  for (const role of args.strings('remove')) refuseIf(!before.includes(role), 'role-not-granted')
  for (const role of args.strings('add')) {
    await ensureGroup(invocation, api, role)
    await changePeople(api, { kind: Kind.GRANT_ROLE, granted: { user: name, role } })
  }
  const removed = new Set(args.strings('remove'))
  for (const role of removed)
    await changePeople(api, { kind: Kind.REVOKE_ROLE, revoked: { user: name, role } })
  // Not read again: the caller may just have left the group root.
  const groups = [...new Set([...before, ...args.strings('add')])].filter(role => !removed.has(role)).sort()
  out.report({ name, groups }, `${name} is ${groupsText(groups)}`)
}

const enforcedText = (isEnforced: boolean): string =>
  isEnforced
    ? 'authentication is on: clients need a login'
    : 'authentication is off: every admitted caller may use all keys'

export const userList: CommandRun = async invocation => {
  const { users: records, isEnforced } = await readAuthRecords(storeApi(invocation))
  const users = records.map(({ name, roles, password }) => ({
    name,
    groups: roles,
    hasPassword: password !== null,
  }))
  const rows = users.map(({ name, groups, hasPassword }) => [
    name,
    groups.join(', ') || '-',
    hasPassword ? 'yes' : 'no',
  ])
  invocation.out.report(
    { users, enforced: isEnforced },
    tableText([['USER', 'GROUPS', 'PASSWORD'], ...rows], invocation.out.columns),
  )
  await noteIfOpen(invocation, isEnforced)
}

export const ENFORCE_STATES = ['on', 'off']

export const userEnforce: CommandRun = async invocation => {
  const state = invocation.args.required('STATE')
  if (!ENFORCE_STATES.includes(state)) throw new UsageError(`"${state}" is neither on nor off`)
  if (await usesTrust(invocation))
    throw new UsageError(
      'with "trust", permissions on keys always apply',
      'leave this command out, and permit keys with "putnext group allow". For passwords in the etcd API, run "etcdctl auth enable"',
    )
  const isEnforced = state === 'on'
  await changePeople(storeApi(invocation), { kind: Kind.ENFORCE, isEnforced })
  invocation.out.report({ enforced: isEnforced }, enforcedText(isEnforced))
}

function parsePermission({ args }: Invocation, reads: boolean, writes: boolean): KeyPermission {
  const key = keyOf(args.required('PREFIX'))
  if (args.flag('key')) return { key, end: '', reads, writes }
  // All keys, as etcdctl writes it.
  return { key: key === '' ? '\0' : key, end: prefixEnd(key), reads, writes }
}

function permissionText({ key, end, reads, writes }: KeyPermission): string {
  const may = [reads ? 'read' : '', writes ? 'write' : ''].filter(Boolean).join(' and ')
  const quoted = (bytes: string): string => JSON.stringify(keyText(bytes))
  if (end === '') return `${may} the key ${quoted(key)}`
  if (end === '\0') return key === '\0' ? `${may} all keys` : `${may} keys from ${quoted(key)} on`
  if (end === prefixEnd(key)) return `${may} keys that begin with ${quoted(key)}`
  return `${may} keys from ${quoted(key)} to before ${quoted(end)}`
}

const permissionJson = ({ key, end, reads, writes }: KeyPermission) => ({
  key: keyText(key),
  end: keyText(end),
  read: reads,
  write: writes,
})

export const groupAllow: CommandRun = async invocation => {
  const api = storeApi(invocation)
  const role = nameOf(invocation, 'GROUP')
  const permission = parsePermission(invocation, true, invocation.args.flag('write'))
  await ensureGroup(invocation, api, role)
  await changePeople(api, { kind: Kind.PERMIT, permitted: { role, permission } })
  invocation.out.report(
    { group: role, ...permissionJson(permission) },
    `${role} may ${permissionText(permission)}`,
  )
  await noteIfOpen(invocation, (await readAuthRecords(api)).isEnforced)
}

/** Whether the command reaches the store with TLS. Permissions then always apply. */
async function usesTrust(invocation: Invocation): Promise<boolean> {
  const { args, host } = invocation
  const named = args.required('NODE')
  const node = storeAddresses(named, STORE_PORT, host.env) === null ? named : args.string('node')
  if (node === undefined) return existingTicketPaths(host.env) !== null
  return (await nodeClient(invocation, node).json<NodeAccess>('GET', '/access')).trust
}

async function noteIfOpen(invocation: Invocation, isEnforced: boolean): Promise<void> {
  if (isEnforced || (await usesTrust(invocation))) return
  invocation.out.note(
    `${enforcedText(false)}, until "putnext user enforce ${invocation.args.required('NODE')} on"`,
  )
}

export const groupRevoke: CommandRun = async invocation => {
  const role = nameOf(invocation, 'GROUP')
  const permission = parsePermission(invocation, false, false)
  await changePeople(storeApi(invocation), { kind: Kind.PERMIT, permitted: { role, permission } })
  invocation.out.report({ group: role, ...permissionJson(permission) }, `revoked that permission of ${role}`)
  await noteIfOpen(invocation, (await readAuthRecords(storeApi(invocation))).isEnforced)
}

export const groupRemove: CommandRun = async invocation => {
  const group = nameOf(invocation, 'GROUP')
  await changePeople(storeApi(invocation), { kind: Kind.REMOVE_ROLE, removedRole: group })
  invocation.out.report({ group }, `removed ${group}`)
}

export const groupList: CommandRun = async invocation => {
  const { users, roles, isEnforced } = await readAuthRecords(storeApi(invocation))
  const membersOf = (group: string): string[] =>
    users.filter(user => user.roles.includes(group)).map(({ name }) => name)
  const groups = roles.map(({ name, permissions }) => ({
    name,
    users: membersOf(name),
    permissions: permissions.map(permissionJson),
  }))
  const lines = roles.flatMap(({ name, permissions }) => [
    `${name}: ${membersOf(name).join(', ') || 'no users'}`,
    ...(name === ROOT ? ['do everything'] : permissions.map(permissionText)).map(text => `  may ${text}`),
  ])
  invocation.out.report({ groups, enforced: isEnforced }, lines.join('\n'))
  await noteIfOpen(invocation, isEnforced)
}
