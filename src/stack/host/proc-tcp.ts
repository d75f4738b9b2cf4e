/** The kernel's tables of sockets: /proc/net/tcp, tcp6, udp and udp6. */
import { existsSync, readFileSync } from 'node:fs'
import { addressBytes } from '../base/address/address.ts'

const TABLE = '/proc/net/tcp'
const [LOCAL, REMOTE, USER, INODE] = [1, 2, 7, 9]
/** The first twelve bytes of an IPv4-mapped IPv6 address. */
const MAPPED = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]

export interface TcpEnd {
  readonly address: string
  readonly port: number
}

const hex = (value: number, digits: number): string => value.toString(16).toUpperCase().padStart(digits, '0')

/** An end as the tables write it: words in the machine's byte order, in hexadecimal. */
export function formatProcEndpoint({ address, port }: TcpEnd, prefix: readonly number[] = []): string {
  const words = new Uint32Array(Uint8Array.from([...prefix, ...addressBytes(address)]).buffer)
  return `${Array.from(words, word => hex(word, 8)).join('')}:${hex(port, 4)}`
}

export const hasTcpTable = (): boolean => existsSync(TABLE)

const readRows = (table: string): string[][] =>
  (existsSync(table) ? readFileSync(table, 'latin1').split('\n') : []).map(line => line.trim().split(/ +/))

function findOwner(table: string, local: string, remote: string): number | null {
  // A socket that its program has closed has no inode, and the table may list it as root's.
  const row = readRows(table).find(
    row => row[LOCAL] === local && row[REMOTE] === remote && row[INODE] !== '0',
  )
  return row === undefined ? null : Number(row[USER])
}

/** @returns the user ID of the socket with these ends, or null if no program of this network namespace has it open */
export function socketOwner(local: TcpEnd, remote: TcpEnd): number | null {
  if (local.address.includes(':'))
    return findOwner(`${TABLE}6`, formatProcEndpoint(local), formatProcEndpoint(remote))
  return (
    findOwner(TABLE, formatProcEndpoint(local), formatProcEndpoint(remote)) ??
    findOwner(`${TABLE}6`, formatProcEndpoint(local, MAPPED), formatProcEndpoint(remote, MAPPED))
  )
}

/** @returns the user IDs of all UDP sockets with this port, on any address */
export const udpOwners = (port: number): number[] =>
  ['/proc/net/udp', '/proc/net/udp6']
    .flatMap(readRows)
    .flatMap(row => (row[LOCAL]?.endsWith(`:${hex(port, 4)}`) ? Number(row[USER]) : []))
