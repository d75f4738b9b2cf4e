/** Rules as people write them for a small router, with most of the syntax that the filter reads. */
export const ROUTER_RULES = `#!/usr/sbin/nft -f
flush ruleset
define LAN = a0
define WAN = "b0"
define PRIVATE = { 10.1.0.0/24, 192.168.0.0/16 }
define WEB = { http, https }

table inet router {
  counter web { comment "visitors" }
  limit pings { rate 400/minute burst 9 packets }
  set blocked { type ipv4_addr; flags interval; auto-merge
    elements = {
      10.2.1.0/24, # a comment
      10.2.2.3-10.2.2.4,
    }
  }
  set allowed { typeof ip6 saddr . tcp dport; elements = { fd00:b::2 . 2000 comment "one" } }
  set sources { type ipv4_addr; flags dynamic,timeout; timeout 1h30m; size 1024; }
  map ports { type inet_service : verdict; elements = { 1000 : drop, 1500 : jump audit } }
  chain audit { log prefix "audit: " level info flags all counter; }
  chain from_lan {
    icmp type echo-request limit name "pings" accept
    ip protocol . th dport vmap { tcp . 22 : accept, udp . 53 : accept, udp . 67 : accept }
  }
  chain inbound {
    type filter hook input priority filter - 10; policy drop;
    ct state vmap { established : accept, related : accept, invalid : drop }
    ip saddr @blocked counter drop comment "known to be bad"
    tcp flags & (fin|syn|rst|ack) != syn ct state new counter drop
    ct state new tcp dport ssh meter guesses { ip saddr timeout 10s limit rate over 300/minute burst 50 packets } drop
    ct state new update @sources { ip saddr limit rate over 1000/second burst 100 packets } drop
    iifname vmap { lo : accept, $LAN : jump from_lan }
    ip6 saddr . tcp dport @allowed accept
    udp dport vmap @ports
    tcp dport { ssh, $WEB, 8000-8010 } counter name web accept
    pkttype host limit rate 10 mbytes/second burst 9 kbytes \\
      counter reject with icmpx type admin-prohibited
  }
  chain onward {
    type filter hook forward priority 0; policy drop;
    ct state { established, related } accept
    iifname $LAN oifname $WAN ip saddr $PRIVATE accept
    ip daddr & 255.255.0.255 == 10.1.0.3 ip dscp != { cs0, ef } accept
    meta protocol vmap { ip6 : goto audit }
  }
}
`

const inChain = (rules: string, before = ''): string => `${before}\ntable inet t { chain c { ${rules}; }; }\n`

/** Files that nft 1.0.6 loads, each with a part of our listing. */
export const SPELLINGS: readonly (readonly [text: string, listed: string])[] = [
  [
    'table ip t { chain c { ip saddr @s counter name n; }; set s { type ipv4_addr; }; counter n { }; }\n',
    'ip saddr @s counter name "n"',
  ],
  [
    'table ip t { chain a { define p = 1; tcp dport $p; }; chain b { define p = 2; tcp dport $p; }; }\n',
    'tcp dport 2',
  ],
  [inChain('tcp dport $p', 'define p = 1; table inet t { redefine p = 2; }'), 'tcp dport 1'],
  [
    inChain('tcp dport vmap { $web : accept, 9 : drop }', 'define web = { 80, 443 }'),
    '443 : accept, 9 : drop',
  ],
  [inChain('tcp dport { $none, 1, 2 }', 'define none = { }'), 'tcp dport { 1, 2 }'],
  [inChain('tcp flags & (syn|ack) syn,ack'), 'tcp flags & (syn | ack) == syn | ack'],
  [inChain('ct state != established,related'), 'ct state != established | related'],
  [inChain('iifname "6in4" ip6 saddr [fd00::1]'), 'iifname "6in4" ip6 saddr fd00::1'],
  [
    inChain('log prefix "$who: " flags tcp options', 'define who = "web"'),
    'log prefix "web: " flags tcp options',
  ],
  [inChain('@th,16,16 53 ip6 version 6'), 'th dport 53 ip6 version 6'],
  [inChain('ip saddr 10.0.0.0/020 limit rate 010/second'), '10.0.0.0/16 limit rate 8/second'],
  [inChain('counter', 'create table inet t'), 'counter'],
  [
    'table ip t { set s { type ipv4_addr; flags interval,timeout; elements = { 10.0.0.0/8 }; }; }\n',
    '10.0.0.0/8',
  ],
]
