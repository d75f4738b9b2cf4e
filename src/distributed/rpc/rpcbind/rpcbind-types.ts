// Made from rpcbind.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../stubs.ts'
import { type XdrCodec, xdr } from '../xdr/index.ts'

/** Procedures counted of each version: those of version 4, of which NULL is the first. */
export const RPCB_STAT_PROCEDURES = 13
/** Versions 2, 3 and 4. */
export const RPCB_STAT_VERSIONS = 3

/** An address in the form that a machine has it, here Linux's socket addresses. */
export interface Netbuf {
  readonly maxlen: number
  readonly bytes: Uint8Array
}
export const netbufXdr: XdrCodec<Netbuf> = xdr.struct(() => ({ maxlen: xdr.uint, bytes: xdr.opaque() }))

/** What the port mapper keeps: a port of the machine's IPv4 addresses. */
export interface Pmap {
  readonly prog: number
  readonly vers: number
  /** 6 for TCP, 17 for UDP. */
  readonly protocol: number
  /** 0 in an answer: not registered. */
  readonly port: number
}
export const pmapXdr: XdrCodec<Pmap> = xdr.struct(() => ({
  prog: xdr.uint,
  vers: xdr.uint,
  protocol: xdr.uint,
  port: xdr.uint,
}))

/** What rpcbind keeps: an address of a version of a program on one transport. */
export interface Rpcb {
  readonly prog: number
  readonly vers: number
  /** The transport: udp, tcp, udp6, tcp6. */
  readonly netid: string
  /** A universal address, as 10.77.1.2.0.111. */
  readonly address: string
  /** Who registered it. */
  readonly owner: string
}
export const rpcbXdr: XdrCodec<Rpcb> = xdr.struct(() => ({
  prog: xdr.uint,
  vers: xdr.uint,
  netid: xdr.string(),
  address: xdr.latin1(),
  owner: xdr.latin1(),
}))

/** An entry of a linked list, which is an array here. */
export interface Pmaplist {
  readonly map: Pmap
}
export const pmaplistXdr: XdrCodec<Pmaplist> = xdr.struct(() => ({ map: pmapXdr }))

/** A call that the port mapper is asked to make on the caller's behalf. */
export interface PmapCallArgs {
  readonly prog: number
  readonly vers: number
  readonly proc: number
  readonly args: Uint8Array
}
export const pmapCallArgsXdr: XdrCodec<PmapCallArgs> = xdr.struct(() => ({
  prog: xdr.uint,
  vers: xdr.uint,
  proc: xdr.uint,
  args: xdr.opaque(),
}))

export interface PmapCallResult {
  readonly port: number
  readonly result: Uint8Array
}
export const pmapCallResultXdr: XdrCodec<PmapCallResult> = xdr.struct(() => ({
  port: xdr.uint,
  result: xdr.opaque(),
}))

/** An entry of a linked list, which is an array here. */
export interface Rpcblist {
  readonly map: Rpcb
}
export const rpcblistXdr: XdrCodec<Rpcblist> = xdr.struct(() => ({ map: rpcbXdr }))

/** A call that rpcbind is asked to make on the caller's behalf. */
export interface RpcbCallArgs {
  readonly prog: number
  readonly vers: number
  readonly proc: number
  readonly args: Uint8Array
}
export const rpcbCallArgsXdr: XdrCodec<RpcbCallArgs> = xdr.struct(() => ({
  prog: xdr.uint,
  vers: xdr.uint,
  proc: xdr.uint,
  args: xdr.opaque(),
}))

export interface RpcbCallResult {
  /** Of the service that answered. */
  readonly address: string
  readonly result: Uint8Array
}
export const rpcbCallResultXdr: XdrCodec<RpcbCallResult> = xdr.struct(() => ({
  address: xdr.latin1(),
  result: xdr.opaque(),
}))

/** One of the addresses of a program, with what netconfig(5) says of its transport. */
export interface RpcbEntry {
  /** As the caller can use it. */
  readonly address: string
  readonly netid: string
  /** 1 for datagrams, 3 for connections that end in order. */
  readonly semantics: number
  /** inet, inet6 */
  readonly family: string
  /** udp, tcp */
  readonly protocol: string
}
export const rpcbEntryXdr: XdrCodec<RpcbEntry> = xdr.struct(() => ({
  address: xdr.latin1(),
  netid: xdr.string(),
  semantics: xdr.uint,
  family: xdr.string(),
  protocol: xdr.string(),
}))

/** An entry of a linked list, which is an array here. */
export interface RpcbEntryList {
  readonly entry: RpcbEntry
}
export const rpcbEntryListXdr: XdrCodec<RpcbEntryList> = xdr.struct(() => ({ entry: rpcbEntryXdr }))

/**
 * How often an address was asked for.
 * An entry of a linked list, which is an array here.
 */
export interface RpcbsAddrlist {
  readonly prog: number
  readonly vers: number
  readonly success: number
  readonly failure: number
  readonly netid: string
}
export const rpcbsAddrlistXdr: XdrCodec<RpcbsAddrlist> = xdr.struct(() => ({
  prog: xdr.uint,
  vers: xdr.uint,
  success: xdr.int,
  failure: xdr.int,
  netid: xdr.string(),
}))

/**
 * How often a call was passed on.
 * An entry of a linked list, which is an array here.
 */
export interface RpcbsRmtcalllist {
  readonly prog: number
  readonly vers: number
  readonly proc: number
  readonly success: number
  readonly failure: number
  readonly indirect: number
  readonly netid: string
}
export const rpcbsRmtcalllistXdr: XdrCodec<RpcbsRmtcalllist> = xdr.struct(() => ({
  prog: xdr.uint,
  vers: xdr.uint,
  proc: xdr.uint,
  success: xdr.int,
  failure: xdr.int,
  indirect: xdr.int,
  netid: xdr.string(),
}))

export interface RpcbStat {
  readonly calls: readonly number[]
  /** Entries that were set. */
  readonly set: number
  readonly unset: number
  readonly addresses: readonly RpcbsAddrlist[]
  readonly remoteCalls: readonly RpcbsRmtcalllist[]
}
export const rpcbStatXdr: XdrCodec<RpcbStat> = xdr.struct(() => ({
  calls: xdr.arrayFixed(xdr.int, 13),
  set: xdr.int,
  unset: xdr.int,
  addresses: xdr.list(rpcbsAddrlistXdr),
  remoteCalls: xdr.list(rpcbsRmtcalllistXdr),
}))

export type RpcbStatByvers = readonly RpcbStat[]
export const rpcbStatByversXdr: XdrCodec<RpcbStatByvers> = xdr.arrayFixed(rpcbStatXdr, 3)

export const RPCBIND_PROGRAM = 100000
export const PMAP_VERS = 2
export const RPCB_VERS3 = 3
export const RPCB_VERS4 = 4

/** The port mapper: IPv4 only. */
export const rpcbindV2Procedures = rpcProcedures(100000, 2, {
  null: [0, 'PMAPPROC_NULL', xdr.void, xdr.void, 'idempotent'],
  set: [1, 'PMAPPROC_SET', pmapXdr, xdr.bool],
  unset: [2, 'PMAPPROC_UNSET', pmapXdr, xdr.bool],
  getport: [3, 'PMAPPROC_GETPORT', pmapXdr, xdr.uint, 'idempotent'],
  dump: [4, 'PMAPPROC_DUMP', xdr.void, xdr.list(pmaplistXdr), 'idempotent'],
  callit: [5, 'PMAPPROC_CALLIT', pmapCallArgsXdr, pmapCallResultXdr],
})

/** Calls version 2 of RPCBIND_PROGRAM: each method is a procedure on the other side. */
export interface RpcbindV2Client {
  null(options?: RpcCallOptions): Promise<void>
  /** Registers a port. False: it is another one's, or this caller may not. */
  set(map: Pmap, options?: RpcCallOptions): Promise<boolean>
  /** Takes the entries of a version on all transports away; protocol and port are not looked at. */
  unset(map: Pmap, options?: RpcCallOptions): Promise<boolean>
  /** The port of a program, 0 if it has none. */
  getport(map: Pmap, options?: RpcCallOptions): Promise<number>
  dump(options?: RpcCallOptions): Promise<readonly Pmaplist[]>
  /** Calls a program of this machine. There is no answer if that goes wrong. */
  callit(call: PmapCallArgs, options?: RpcCallOptions): Promise<PmapCallResult>
}
export const RpcbindV2Client = rpcClientClass<RpcbindV2Client>('RpcbindV2Client', rpcbindV2Procedures)

/** The methods that a server of version 2 of RPCBIND_PROGRAM implements. */
export interface RpcbindV2Service {
  /** Registers a port. False: it is another one's, or this caller may not. */
  set(map: Pmap, context: RpcContext): Awaitable<boolean>
  /** Takes the entries of a version on all transports away; protocol and port are not looked at. */
  unset(map: Pmap, context: RpcContext): Awaitable<boolean>
  /** The port of a program, 0 if it has none. */
  getport(map: Pmap, context: RpcContext): Awaitable<number>
  dump(context: RpcContext): Awaitable<readonly Pmaplist[]>
  /** Calls a program of this machine. There is no answer if that goes wrong. */
  callit(call: PmapCallArgs, context: RpcContext): Awaitable<PmapCallResult>
}
/** The dispatch table of version 2 of RPCBIND_PROGRAM, to be registered with a server. */
export function rpcbindV2Service(service: RpcbindV2Service): RpcService {
  return rpcService('RPCBIND_PROGRAM', 100000, 2, rpcbindV2Procedures, service)
}

/** The procedures of version 3 of RPCBIND_PROGRAM. */
export const rpcbindV3Procedures = rpcProcedures(100000, 3, {
  null: [0, 'RPCBPROC_NULL', xdr.void, xdr.void, 'idempotent'],
  set: [1, 'RPCBPROC_SET', rpcbXdr, xdr.bool],
  unset: [2, 'RPCBPROC_UNSET', rpcbXdr, xdr.bool],
  getaddr: [3, 'RPCBPROC_GETADDR', rpcbXdr, xdr.latin1(), 'idempotent'],
  dump: [4, 'RPCBPROC_DUMP', xdr.void, xdr.list(rpcblistXdr), 'idempotent'],
  callit: [5, 'RPCBPROC_CALLIT', rpcbCallArgsXdr, rpcbCallResultXdr],
  gettime: [6, 'RPCBPROC_GETTIME', xdr.void, xdr.uint, 'idempotent'],
  uaddr2taddr: [7, 'RPCBPROC_UADDR2TADDR', xdr.string(), netbufXdr, 'idempotent'],
  taddr2uaddr: [8, 'RPCBPROC_TADDR2UADDR', netbufXdr, xdr.latin1(), 'idempotent'],
})

/** Calls version 3 of RPCBIND_PROGRAM: each method is a procedure on the other side. */
export interface RpcbindV3Client {
  null(options?: RpcCallOptions): Promise<void>
  /** Registers an address. False: the entry is another one's, or this caller may not. */
  set(map: Rpcb, options?: RpcCallOptions): Promise<boolean>
  /** Takes an entry away; without a netid, those of all transports. */
  unset(map: Rpcb, options?: RpcCallOptions): Promise<boolean>
  /** The address of a program on the transport that the call came by, empty if it has none. */
  getaddr(map: Rpcb, options?: RpcCallOptions): Promise<string>
  dump(options?: RpcCallOptions): Promise<readonly Rpcblist[]>
  /** Calls a program of this machine. There is no answer if that goes wrong. */
  callit(call: RpcbCallArgs, options?: RpcCallOptions): Promise<RpcbCallResult>
  /** Seconds since 1970. */
  gettime(options?: RpcCallOptions): Promise<number>
  uaddr2taddr(address: string, options?: RpcCallOptions): Promise<Netbuf>
  taddr2uaddr(address: Netbuf, options?: RpcCallOptions): Promise<string>
}
export const RpcbindV3Client = rpcClientClass<RpcbindV3Client>('RpcbindV3Client', rpcbindV3Procedures)

/** The methods that a server of version 3 of RPCBIND_PROGRAM implements. */
export interface RpcbindV3Service {
  /** Registers an address. False: the entry is another one's, or this caller may not. */
  set(map: Rpcb, context: RpcContext): Awaitable<boolean>
  /** Takes an entry away; without a netid, those of all transports. */
  unset(map: Rpcb, context: RpcContext): Awaitable<boolean>
  /** The address of a program on the transport that the call came by, empty if it has none. */
  getaddr(map: Rpcb, context: RpcContext): Awaitable<string>
  dump(context: RpcContext): Awaitable<readonly Rpcblist[]>
  /** Calls a program of this machine. There is no answer if that goes wrong. */
  callit(call: RpcbCallArgs, context: RpcContext): Awaitable<RpcbCallResult>
  /** Seconds since 1970. */
  gettime(context: RpcContext): Awaitable<number>
  uaddr2taddr(address: string, context: RpcContext): Awaitable<Netbuf>
  taddr2uaddr(address: Netbuf, context: RpcContext): Awaitable<string>
}
/** The dispatch table of version 3 of RPCBIND_PROGRAM, to be registered with a server. */
export function rpcbindV3Service(service: RpcbindV3Service): RpcService {
  return rpcService('RPCBIND_PROGRAM', 100000, 3, rpcbindV3Procedures, service)
}

/** The procedures of version 4 of RPCBIND_PROGRAM. */
export const rpcbindV4Procedures = rpcProcedures(100000, 4, {
  null: [0, 'RPCBPROC_NULL', xdr.void, xdr.void, 'idempotent'],
  set: [1, 'RPCBPROC_SET', rpcbXdr, xdr.bool],
  unset: [2, 'RPCBPROC_UNSET', rpcbXdr, xdr.bool],
  getaddr: [3, 'RPCBPROC_GETADDR', rpcbXdr, xdr.latin1(), 'idempotent'],
  dump: [4, 'RPCBPROC_DUMP', xdr.void, xdr.list(rpcblistXdr), 'idempotent'],
  bcast: [5, 'RPCBPROC_BCAST', rpcbCallArgsXdr, rpcbCallResultXdr],
  gettime: [6, 'RPCBPROC_GETTIME', xdr.void, xdr.uint, 'idempotent'],
  uaddr2taddr: [7, 'RPCBPROC_UADDR2TADDR', xdr.string(), netbufXdr, 'idempotent'],
  taddr2uaddr: [8, 'RPCBPROC_TADDR2UADDR', netbufXdr, xdr.latin1(), 'idempotent'],
  getversaddr: [9, 'RPCBPROC_GETVERSADDR', rpcbXdr, xdr.latin1(), 'idempotent'],
  indirect: [10, 'RPCBPROC_INDIRECT', rpcbCallArgsXdr, rpcbCallResultXdr],
  getaddrlist: [11, 'RPCBPROC_GETADDRLIST', rpcbXdr, xdr.list(rpcbEntryListXdr), 'idempotent'],
  getstat: [12, 'RPCBPROC_GETSTAT', xdr.void, rpcbStatByversXdr, 'idempotent'],
})

/** Calls version 4 of RPCBIND_PROGRAM: each method is a procedure on the other side. */
export interface RpcbindV4Client {
  null(options?: RpcCallOptions): Promise<void>
  /** Registers an address. False: the entry is another one's, or this caller may not. */
  set(map: Rpcb, options?: RpcCallOptions): Promise<boolean>
  /** Takes an entry away; without a netid, those of all transports. */
  unset(map: Rpcb, options?: RpcCallOptions): Promise<boolean>
  /** The address of a program on the transport that the call came by, empty if it has none. */
  getaddr(map: Rpcb, options?: RpcCallOptions): Promise<string>
  dump(options?: RpcCallOptions): Promise<readonly Rpcblist[]>
  /** Calls a program of this machine. There is no answer if that goes wrong. */
  bcast(call: RpcbCallArgs, options?: RpcCallOptions): Promise<RpcbCallResult>
  /** Seconds since 1970. */
  gettime(options?: RpcCallOptions): Promise<number>
  uaddr2taddr(address: string, options?: RpcCallOptions): Promise<Netbuf>
  taddr2uaddr(address: Netbuf, options?: RpcCallOptions): Promise<string>
  /** As GETADDR, but of exactly that version. */
  getversaddr(map: Rpcb, options?: RpcCallOptions): Promise<string>
  /** Calls a program of this machine, and tells what goes wrong. */
  indirect(call: RpcbCallArgs, options?: RpcCallOptions): Promise<RpcbCallResult>
  /** The addresses of a version on all transports. */
  getaddrlist(map: Rpcb, options?: RpcCallOptions): Promise<readonly RpcbEntryList[]>
  /** What each version was asked for. */
  getstat(options?: RpcCallOptions): Promise<RpcbStatByvers>
}
export const RpcbindV4Client = rpcClientClass<RpcbindV4Client>('RpcbindV4Client', rpcbindV4Procedures)

/** The methods that a server of version 4 of RPCBIND_PROGRAM implements. */
export interface RpcbindV4Service {
  /** Registers an address. False: the entry is another one's, or this caller may not. */
  set(map: Rpcb, context: RpcContext): Awaitable<boolean>
  /** Takes an entry away; without a netid, those of all transports. */
  unset(map: Rpcb, context: RpcContext): Awaitable<boolean>
  /** The address of a program on the transport that the call came by, empty if it has none. */
  getaddr(map: Rpcb, context: RpcContext): Awaitable<string>
  dump(context: RpcContext): Awaitable<readonly Rpcblist[]>
  /** Calls a program of this machine. There is no answer if that goes wrong. */
  bcast(call: RpcbCallArgs, context: RpcContext): Awaitable<RpcbCallResult>
  /** Seconds since 1970. */
  gettime(context: RpcContext): Awaitable<number>
  uaddr2taddr(address: string, context: RpcContext): Awaitable<Netbuf>
  taddr2uaddr(address: Netbuf, context: RpcContext): Awaitable<string>
  /** As GETADDR, but of exactly that version. */
  getversaddr(map: Rpcb, context: RpcContext): Awaitable<string>
  /** Calls a program of this machine, and tells what goes wrong. */
  indirect(call: RpcbCallArgs, context: RpcContext): Awaitable<RpcbCallResult>
  /** The addresses of a version on all transports. */
  getaddrlist(map: Rpcb, context: RpcContext): Awaitable<readonly RpcbEntryList[]>
  /** What each version was asked for. */
  getstat(context: RpcContext): Awaitable<RpcbStatByvers>
}
/** The dispatch table of version 4 of RPCBIND_PROGRAM, to be registered with a server. */
export function rpcbindV4Service(service: RpcbindV4Service): RpcService {
  return rpcService('RPCBIND_PROGRAM', 100000, 4, rpcbindV4Procedures, service)
}
