/** The data types of nft(8) that rules compare, with the names of their values. */
import type { Family } from '../../../base/address/address.ts'
import { CT_ESTABLISHED, CT_INVALID, CT_NEW, CT_RELATED, CT_UNTRACKED } from '../fields.ts'

export interface RuleValueType {
  /** Name in the declaration of a set. */
  readonly name: string
  readonly bits: number
  /** Example for messages. */
  readonly example: string
  readonly names?: ReadonlyMap<string, number>
  readonly family?: Family
  readonly isInterface?: true
  /** Values are bits, and a comparison without an operator asks whether any of them is set. */
  readonly isFlags?: true
}

/** @param list - `name=number`, separated by white space */
function enumType(name: string, bits: number, list: string): RuleValueType {
  const pairs = list.split(/\s+/).map(pair => pair.split('=') as [string, string])
  const names = new Map(pairs.map(([word, value]) => [word, Number(value)]))
  const some = [...names.keys()].slice(0, 8).join(', ')
  return { name, bits, names, example: `a number up to ${2 ** bits - 1}, or a name such as ${some}` }
}

export const IPV4_ADDRESS: RuleValueType = {
  name: 'ipv4_addr',
  bits: 32,
  family: 4,
  example: 'an IPv4 address, as 10.0.0.1 or 10.0.0.0/8 (host names are not looked up)',
}
export const IPV6_ADDRESS: RuleValueType = {
  name: 'ipv6_addr',
  bits: 128,
  family: 6,
  example: 'an IPv6 address, as fd00::1 or fd00::/64 (host names are not looked up)',
}
export const INTERFACE_NAME: RuleValueType = {
  name: 'ifname',
  bits: 128,
  isInterface: true,
  example: 'the name of a link, of at most 15 characters, as "eth0" or "eth*"',
}
export const INTERFACE_INDEX: RuleValueType = {
  ...INTERFACE_NAME,
  name: 'iface_index',
  example: 'the name of a link, as "eth0" (for "eth*", use iifname or oifname)',
}
export const integerType = (bits: number): RuleValueType => ({
  name: 'integer',
  bits,
  example: `a number up to ${2 ** bits - 1}`,
})

/** The table is fixed, so that rules mean the same on every host and in simulations. */
export const SERVICE = enumType(
  'inet_service',
  16,
  `ssh=22 http=80 https=443 domain=53 smtp=25 ntp=123 imaps=993 nfs=2049 echo=7 discard=9 daytime=13 chargen=19
  ftp-data=20 ftp=21 telnet=23 time=37 whois=43 bootps=67 bootpc=68 tftp=69 gopher=70 finger=79 www=80 kerberos=88
  pop3=110 sunrpc=111 auth=113 ident=113 nntp=119 epmap=135 netbios-ns=137 netbios-dgm=138 netbios-ssn=139 imap=143
  imap2=143 snmp=161 snmp-trap=162 snmptrap=162 xdmcp=177 bgp=179 ldap=389 microsoft-ds=445 kpasswd=464
  submissions=465 smtps=465 ssmtp=465 isakmp=500 syslog=514 printer=515 route=520 dhcpv6-client=546
  dhcpv6-server=547 rtsp=554 nntps=563 submission=587 ipp=631 ldaps=636 kerberos-adm=749 domain-s=853 rsync=873
  ftps-data=989 ftps=990 pop3s=995 socks=1080 openvpn=1194 ms-sql-s=1433 l2tp=1701 l2f=1701 radius=1812
  radius-acct=1813 ssdp=1900 iscsi-target=3260 mysql=3306 ms-wbt-server=3389 svn=3690 sieve=4190 ipsec-nat-t=4500
  munin=4949 sip=5060 sip-tls=5061 xmpp-client=5222 xmpp-server=5269 mdns=5353 llmnr=5355 postgresql=5432 nrpe=5666
  amqps=5671 amqp=5672 x11=6000 redis=6379 ircd=6667 ircs-u=6697 http-alt=8080 webcache=8080 puppet=8140 git=9418
  zabbix-agent=10050 zabbix-trapper=10051`,
)
export const PROTOCOL = enumType(
  'inet_proto',
  8,
  `tcp=6 udp=17 icmp=1 icmpv6=58 ipv6-icmp=58 igmp=2 gre=47 esp=50 ah=51 hopopt=0 ipencap=4 egp=8 dccp=33 ipv6=41
  ipv6-route=43 ipv6-frag=44 rsvp=46 ipv6-nonxt=59 ipv6-opts=60 eigrp=88 ospf=89 ipip=94 pim=103 comp=108 vrrp=112
  l2tp=115 sctp=132 mobility-header=135 udplite=136`,
)
export const ICMP_TYPE = enumType(
  'icmp_type',
  8,
  `echo-request=8 echo-reply=0 destination-unreachable=3 time-exceeded=11 parameter-problem=12 source-quench=4
  redirect=5 router-advertisement=9 router-solicitation=10 timestamp-request=13 timestamp-reply=14 info-request=15
  info-reply=16 address-mask-request=17 address-mask-reply=18`,
)
export const ICMP6_TYPE = enumType(
  'icmpv6_type',
  8,
  `echo-request=128 echo-reply=129 destination-unreachable=1 packet-too-big=2 time-exceeded=3 parameter-problem=4
  nd-neighbor-solicit=135 nd-neighbor-advert=136 mld-listener-query=130 mld-listener-report=131 mld-listener-done=132
  mld-listener-reduction=132 nd-router-solicit=133 nd-router-advert=134 nd-redirect=137 router-renumbering=138
  ind-neighbor-solicit=141 ind-neighbor-advert=142 mld2-listener-report=143`,
)
export const ICMP_CODE = enumType(
  'icmp_code',
  8,
  `net-unreachable=0 host-unreachable=1 prot-unreachable=2 port-unreachable=3 frag-needed=4 net-prohibited=9
  host-prohibited=10 admin-prohibited=13`,
)
export const ICMP6_CODE = enumType(
  'icmpv6_code',
  8,
  'no-route=0 admin-prohibited=1 addr-unreachable=3 port-unreachable=4 policy-fail=5 reject-route=6',
)
export const TCP_FLAG: RuleValueType = {
  ...enumType('tcp_flag', 8, 'fin=1 syn=2 rst=4 psh=8 ack=16 urg=32 ecn=64 cwr=128'),
  isFlags: true,
}
export const CT_STATE: RuleValueType = {
  ...enumType(
    'ct_state',
    8,
    `new=${CT_NEW} established=${CT_ESTABLISHED} related=${CT_RELATED} invalid=${CT_INVALID} untracked=${CT_UNTRACKED}`,
  ),
  isFlags: true,
}
export const CT_DIRECTION = enumType('ct_dir', 8, 'original=0 reply=1')
export const NF_PROTOCOL = enumType('nf_proto', 8, 'ipv4=2 ipv6=10')
export const ETHER_TYPE = enumType('ether_type', 16, 'ip=2048 ip6=34525 arp=2054 vlan=33024')
export const PACKET_TYPE = enumType('pkt_type', 8, 'host=0 unicast=0 broadcast=1 multicast=2 other=3')
export const DSCP = enumType(
  'dscp',
  6,
  `cs0=0 cs1=8 cs2=16 cs3=24 cs4=32 cs5=40 cs6=48 cs7=56 be=0 ef=46 af11=10 af12=12 af13=14 af21=18 af22=20 af23=22
  af31=26 af32=28 af33=30 af41=34 af42=36 af43=38`,
)

/** The types that a set may be declared with. */
export const SET_TYPES: readonly RuleValueType[] = [
  ...[IPV4_ADDRESS, IPV6_ADDRESS, SERVICE, PROTOCOL, INTERFACE_NAME, INTERFACE_INDEX, ICMP_TYPE, ICMP6_TYPE],
  ...[ICMP_CODE, ICMP6_CODE, TCP_FLAG, CT_STATE, CT_DIRECTION, NF_PROTOCOL, ETHER_TYPE, PACKET_TYPE, DSCP],
]

/** Number of 32-bit words that a value takes in a key. */
export const wordCount = (type: RuleValueType): number => Math.ceil(type.bits / 32)
export const maxValue = (type: RuleValueType): bigint => (1n << BigInt(type.bits)) - 1n
