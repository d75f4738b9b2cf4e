// Names of net, dgram and dns that no probe compares.

const ERROR_CODES = `ADDRGETNETWORKPARAMS BADFAMILY BADFLAGS BADHINTS BADNAME BADQUERY BADRESP BADSTR CANCELLED CONNREFUSED
  DESTRUCTION EOF FILE FORMERR LOADIPHLPAPI NODATA NOMEM NONAME NOTFOUND NOTIMP NOTINITIALIZED REFUSED SERVFAIL TIMEOUT`

const RECORDS = `AnyARecord AnyAaaaRecord AnyCaaRecord AnyCnameRecord AnyMxRecord AnyNaptrRecord AnyNsRecord AnyPtrRecord
  AnySoaRecord AnySrvRecord AnyTlsaRecord AnyTxtRecord CaaRecord MxRecord NaptrRecord RecordWithTtl SoaRecord SrvRecord
  TlsaRecord`

export default [
  {
    names: {
      net: 'isIP isIPv4 isIPv6 BlockList SocketAddress',
      'net.BlockList': 'addAddress addRange addSubnet check fromJSON isBlockList rules toJSON',
      'net.SocketAddress': 'address family flowlabel parse port',
      'net.SocketAddressInitOptions': 'address family flowlabel port',
    },
    noContact: 'They parse and match addresses. The options that take a BlockList have probes.',
  },
  { names: { dns: ERROR_CODES, 'dns/promises': ERROR_CODES }, noContact: 'They are constant strings.' },
  {
    names: Object.fromEntries(RECORDS.split(/\s+/).map(record => [`dns.${record}`, '*'])),
    noContact:
      'They are fields of an answer that Node parses. The probes of the queries compare whole answers.',
  },
  {
    names: { 'net.source': 'destroy isPaused push' },
    noContact: 'They are methods of every stream, which Node calls on a socket, and no options.',
  },
]
