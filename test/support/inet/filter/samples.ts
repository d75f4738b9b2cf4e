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
