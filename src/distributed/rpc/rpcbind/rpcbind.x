/*
 * Which address a program of RPC is reached at: the port mapper (version 2 of program 100000) and rpcbind (versions 3 and 4),
 * as RFC 1833 describes them.
 */

/** What the port mapper keeps: a port of the machine's IPv4 addresses. */
struct pmap {
    unsigned int prog;
    unsigned int vers;
    /** 6 for TCP, 17 for UDP. */
    unsigned int protocol;
    /** 0 in an answer: not registered. */
    unsigned int port;
};

struct pmaplist {
    pmap map;
    pmaplist *next;
};

/** A call that the port mapper is asked to make on the caller's behalf. */
struct pmap_call_args {
    unsigned int prog;
    unsigned int vers;
    unsigned int proc;
    opaque args<>;
};

struct pmap_call_result {
    unsigned int port;
    opaque result<>;
};

/** What rpcbind keeps: an address of a version of a program on one transport. */
struct rpcb {
    unsigned int prog;
    unsigned int vers;
    /** The transport: udp, tcp, udp6, tcp6. */
    string netid<>;
    /** A universal address, as 10.77.1.2.0.111. @latin1 */
    string address<>;
    /** Who registered it. @latin1 */
    string owner<>;
};

struct rpcblist {
    rpcb map;
    rpcblist *next;
};

/** A call that rpcbind is asked to make on the caller's behalf. */
struct rpcb_call_args {
    unsigned int prog;
    unsigned int vers;
    unsigned int proc;
    opaque args<>;
};

struct rpcb_call_result {
    /** Of the service that answered. @latin1 */
    string address<>;
    opaque result<>;
};

/** One of the addresses of a program, with what netconfig(5) says of its transport. */
struct rpcb_entry {
    /** As the caller can use it. @latin1 */
    string address<>;
    string netid<>;
    /** 1 for datagrams, 3 for connections that end in order. */
    unsigned int semantics;
    /** inet, inet6 */
    string family<>;
    /** udp, tcp */
    string protocol<>;
};

struct rpcb_entry_list {
    rpcb_entry entry;
    rpcb_entry_list *next;
};

/** An address in the form that a machine has it, here Linux's socket addresses. */
struct netbuf {
    unsigned int maxlen;
    opaque bytes<>;
};

/** How often an address was asked for. */
struct rpcbs_addrlist {
    unsigned int prog;
    unsigned int vers;
    int success;
    int failure;
    string netid<>;
    rpcbs_addrlist *next;
};

/** How often a call was passed on. */
struct rpcbs_rmtcalllist {
    unsigned int prog;
    unsigned int vers;
    unsigned int proc;
    int success;
    int failure;
    int indirect;
    string netid<>;
    rpcbs_rmtcalllist *next;
};

/** Procedures counted of each version: those of version 4, of which NULL is the first. */
const RPCB_STAT_PROCEDURES = 13;
/** Versions 2, 3 and 4. */
const RPCB_STAT_VERSIONS = 3;

struct rpcb_stat {
    int calls[RPCB_STAT_PROCEDURES];
    /** Entries that were set. */
    int set;
    int unset;
    rpcbs_addrlist *addresses;
    rpcbs_rmtcalllist *remote_calls;
};

typedef rpcb_stat rpcb_stat_byvers[RPCB_STAT_VERSIONS];

program RPCBIND_PROGRAM {
    /** The port mapper: IPv4 only. */
    version PMAP_VERS {
        /** @idempotent */
        void PMAPPROC_NULL(void) = 0;
        /** Registers a port. False: it is another one's, or this caller may not. */
        bool PMAPPROC_SET(pmap map) = 1;
        /** Takes the entries of a version on all transports away; protocol and port are not looked at. */
        bool PMAPPROC_UNSET(pmap map) = 2;
        /** The port of a program, 0 if it has none. @idempotent */
        unsigned int PMAPPROC_GETPORT(pmap map) = 3;
        /** @idempotent */
        pmaplist *PMAPPROC_DUMP(void) = 4;
        /** Calls a program of this machine. There is no answer if that goes wrong. */
        pmap_call_result PMAPPROC_CALLIT(pmap_call_args call) = 5;
    } = 2;

    version RPCB_VERS3 {
        /** @idempotent */
        void RPCBPROC_NULL(void) = 0;
        /** Registers an address. False: the entry is another one's, or this caller may not. */
        bool RPCBPROC_SET(rpcb map) = 1;
        /** Takes an entry away; without a netid, those of all transports. */
        bool RPCBPROC_UNSET(rpcb map) = 2;
        /** The address of a program on the transport that the call came by, empty if it has none. @idempotent @latin1 */
        string RPCBPROC_GETADDR(rpcb map) = 3;
        /** @idempotent */
        rpcblist *RPCBPROC_DUMP(void) = 4;
        /** Calls a program of this machine. There is no answer if that goes wrong. */
        rpcb_call_result RPCBPROC_CALLIT(rpcb_call_args call) = 5;
        /** Seconds since 1970. @idempotent */
        unsigned int RPCBPROC_GETTIME(void) = 6;
        /** @idempotent */
        netbuf RPCBPROC_UADDR2TADDR(string address<>) = 7;
        /** @idempotent @latin1 */
        string RPCBPROC_TADDR2UADDR(netbuf address) = 8;
    } = 3;

    version RPCB_VERS4 {
        /** @idempotent */
        void RPCBPROC_NULL(void) = 0;
        /** Registers an address. False: the entry is another one's, or this caller may not. */
        bool RPCBPROC_SET(rpcb map) = 1;
        /** Takes an entry away; without a netid, those of all transports. */
        bool RPCBPROC_UNSET(rpcb map) = 2;
        /** The address of a program on the transport that the call came by, empty if it has none. @idempotent @latin1 */
        string RPCBPROC_GETADDR(rpcb map) = 3;
        /** @idempotent */
        rpcblist *RPCBPROC_DUMP(void) = 4;
        /** Calls a program of this machine. There is no answer if that goes wrong. */
        rpcb_call_result RPCBPROC_BCAST(rpcb_call_args call) = 5;
        /** Seconds since 1970. @idempotent */
        unsigned int RPCBPROC_GETTIME(void) = 6;
        /** @idempotent */
        netbuf RPCBPROC_UADDR2TADDR(string address<>) = 7;
        /** @idempotent @latin1 */
        string RPCBPROC_TADDR2UADDR(netbuf address) = 8;
        /** As GETADDR, but of exactly that version. @idempotent @latin1 */
        string RPCBPROC_GETVERSADDR(rpcb map) = 9;
        /** Calls a program of this machine, and tells what goes wrong. */
        rpcb_call_result RPCBPROC_INDIRECT(rpcb_call_args call) = 10;
        /** The addresses of a version on all transports. @idempotent */
        rpcb_entry_list *RPCBPROC_GETADDRLIST(rpcb map) = 11;
        /** What each version was asked for. @idempotent */
        rpcb_stat_byvers RPCBPROC_GETSTAT(void) = 12;
    } = 4;
} = 100000;
