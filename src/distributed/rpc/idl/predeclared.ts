/**
 * Declarations that C programs get from libtirpc's `<rpc/rpc.h>`. Interface files may use these without declaring them.
 */
export const PREDECLARED = `
const MAX_NETOBJ_SZ = 1024; const MAXNETNAMELEN = 255; const MAX_AUTH_BYTES = 400;
const MAX_MACHINE_NAME = 255; const NGRPS = 16; const RPCSMALLMSGSIZE = 400; const UDPMSGSIZE = 8800;
const RPC_MSG_VERSION = 2; const NULLPROC = 0;
const PMAPPORT = 111; const PMAPPROG = 100000; const PMAPVERS = 2;
const RPCBPROG = 100000; const RPCBVERS = 3; const RPCBVERS4 = 4;
const AUTH_NONE = 0; const AUTH_NULL = 0; const AUTH_SYS = 1; const AUTH_UNIX = 1; const AUTH_SHORT = 2;
const AUTH_DH = 3; const AUTH_DES = 3; const AUTH_KERB = 4; const RPCSEC_GSS = 6;
const CALL = 0; const REPLY = 1; const MSG_ACCEPTED = 0; const MSG_DENIED = 1;
const SUCCESS = 0; const PROG_UNAVAIL = 1; const PROG_MISMATCH = 2; const PROC_UNAVAIL = 3; const GARBAGE_ARGS = 4; const SYSTEM_ERR = 5;
const RPC_MISMATCH = 0; const AUTH_ERROR = 1;
const AUTH_OK = 0; const AUTH_BADCRED = 1; const AUTH_REJECTEDCRED = 2; const AUTH_BADVERF = 3; const AUTH_REJECTEDVERF = 4;
const AUTH_TOOWEAK = 5; const AUTH_INVALIDRESP = 6; const AUTH_FAILED = 7;
const RPC_SUCCESS = 0; const RPC_CANTENCODEARGS = 1; const RPC_CANTDECODERES = 2; const RPC_CANTSEND = 3; const RPC_CANTRECV = 4;
const RPC_TIMEDOUT = 5; const RPC_VERSMISMATCH = 6; const RPC_AUTHERROR = 7; const RPC_PROGUNAVAIL = 8; const RPC_PROGVERSMISMATCH = 9;
const RPC_PROCUNAVAIL = 10; const RPC_CANTDECODEARGS = 11; const RPC_SYSTEMERROR = 12; const RPC_UNKNOWNHOST = 13;
const RPC_RPCBFAILURE = 14; const RPC_PMAPFAILURE = 14; const RPC_PROGNOTREGISTERED = 15; const RPC_FAILED = 16;
typedef int enum_t;
typedef unsigned int rpcprog_t; typedef unsigned int rpcvers_t; typedef unsigned int rpcproc_t;
typedef unsigned int rpcprot_t; typedef unsigned int rpcport_t;
/* Bytes that mean something to who made them. */
typedef opaque netobj<1024>;
/* A key of the Data Encryption Standard. */
typedef opaque des_block[8];
/* Credentials or a verifier. */
struct opaque_auth { enum_t oa_flavor; opaque oa_base<400>; };
/* An address as the transport has it. */
struct netbuf { unsigned int maxlen; opaque buf<>; };
/* An entry of the port mapper. */
struct pmap { unsigned int pm_prog; unsigned int pm_vers; unsigned int pm_prot; unsigned int pm_port; };
/* An entry of rpcbind. */
struct rpcb { rpcprog_t r_prog; rpcvers_t r_vers; string r_netid<>; string r_addr<>; string r_owner<>; };
`
