/**
 * What etcdctl is asked to do, in order, line by line. What stands behind `<<` is its input, with `|` for the end of a line; LEASE and MEMBER are what
 * an earlier command said.
 */
export const COMMANDS: Readonly<Record<string, string>> = {
  'put and get': `
    get nothing
    put a 1
    put b 2 --prev-kv
    put a 3 --prev-kv
    put c << from the input
    put "with space" "ü"
    put d --ignore-value
    put nothing --ignore-value
    put nothing --ignore-lease x
    put a 4 --ignore-lease
    put "" x
    put
    put a 1 2
    get a
    get a --print-value-only
    get a -w json
    get a -w fields
    get a --hex
    get a b
    get a c --keys-only
    get "" --prefix
    get "" --from-key
    get "" --prefix --count-only -w json
    get b --from-key
    get a --rev 2
    get a --rev 100
    get a --rev -1
    get "" --prefix --limit 2 -w json
    get "" --prefix --sort-by MODIFY --order DESCEND
    get "" --prefix --sort-by CREATE
    get "" --prefix --sort-by VERSION --order DESCEND
    get "" --prefix --sort-by VALUE --order ASCEND --limit 2
    get "" --prefix --sort-by KEY --order DESCEND
    get "" --prefix --consistency s
    get a b --prefix
    get --no-such-flag`,
  del: `
    put k1 1
    put k2 2
    put k3 3
    put l 4
    del nothing
    del k1
    del k1
    del k1 k3 --prev-kv
    del k --prefix --prev-kv -w json
    del l --from-key
    del ""
    del "" --prefix
    get "" --prefix`,
  txn: `
    put t 1
    txn << value("t") = "1"||put t 2|get t||get t||
    txn << value("t") = "1"||put t 3||get t|get nothing||
    txn << mod("t") > "0"|create("t") > "0"|ver("t") = "2"||del t --prev-kv||get t||
    txn << value("gone") = "1"||put t 1||put gone yes||
    txn << ver("none") = "0"||put t1 1|put t2 2|get t --prefix||get t||
    txn << ||put t 1|put t 2||||
    txn << ||del t --prefix|put t1 2||||
    txn << ||get t --rev 100||||
    txn << ||put t 5 --ignore-value||||
    txn -w json << ||put t 6|del t2||||
    txn << nonsense||put t 6||||
    txn << ||nonsense||||
    txn << ||put t 7 --lease 123||||
    get t --prefix
    endpoint hashkv`,
  leases: `
    lease list
    lease grant 100
    lease timetolive LEASE
    lease timetolive LEASE --keys
    put leased 1 --lease LEASE
    put leased2 1 --lease LEASE
    get leased -w json
    lease timetolive LEASE --keys
    lease timetolive LEASE --keys -w json
    put leased 2 --ignore-lease
    put leased2 2
    lease timetolive LEASE --keys
    lease keep-alive LEASE --once
    lease list
    lease revoke LEASE
    lease revoke LEASE
    lease timetolive LEASE
    lease keep-alive LEASE --once
    get leased --prefix
    put leased 1 --lease LEASE
    put leased 1 --lease 7b
    lease grant 1
    lease revoke LEASE
    lease grant 0
    lease revoke LEASE
    lease grant -5
    lease revoke LEASE
    lease grant 9000000001
    lease grant x
    lease revoke nonsense
    lease grant 100 -w json`,
  'compaction and the past': `
    put h 1
    put h 2
    put h 3
    put i 1
    del i
    get h --rev 3
    get h --rev 28
    compaction 1000
    compaction 29
    get h --rev 28
    get h --rev 29
    compaction 29
    compaction 28
    compaction 31 --physical
    compaction x
    compaction
    get h -w json
    put after compaction
    watch h --rev 10`,
  'members and upkeep': `
    member list
    member list -w json
    member list -w fields
    member add other
    member add other --peer-urls nonsense
    member remove 1234
    member remove MEMBER
    member remove nonsense
    member update 1234 --peer-urls http://127.0.0.1:9999
    member promote MEMBER
    member promote 1234
    alarm list
    alarm disarm
    defrag
    endpoint health
    endpoint health --cluster
    endpoint status
    endpoint status -w json
    move-leader 1234
    check nonsense`,
  'users and roles': `
    auth disable
    auth enable
    user list
    role list
    user get nobody
    user delete nobody
    role get nothing
    role delete nothing
    user grant-role nobody nothing
    get a --user root:secret`,
}

/** What happens before watches begin; then each of these hears of it. */
export const WATCHED = ['put w1 a', 'put w1 b', 'put w2 c', 'del w1', 'put x y', 'put w-end 1']
export const WATCHES_OF_THE_PAST: readonly string[] = [
  'watch w --prefix --rev SINCE',
  'watch w --prefix --prev-kv --rev SINCE',
  'watch w --prefix --prev-kv --rev SINCE -w json',
  'watch w --prefix --prev-kv --rev SINCE -w fields',
  'watch w w2 --rev SINCE',
  'watch w --prefix --rev SINCE -- printenv ETCD_WATCH_EVENT_TYPE ETCD_WATCH_REVISION ETCD_WATCH_KEY',
  'watch -i << nonsense|watch w --prefix --rev SINCE --prev-kv|',
]

/** These hear of what happens while they run. */
export const WATCHES: readonly string[] = [
  'watch w --prefix',
  'watch w --prefix --prev-kv',
  'watch w x -w json',
  'watch "" --prefix',
  'watch -i << watch w --prefix|',
]
