from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor
ERROR_REASON_BEING_RESTORED: ErrorReason
ERROR_REASON_BUSY: ErrorReason
ERROR_REASON_CANNOT_ADD: ErrorReason
ERROR_REASON_CHECK_FAILED: ErrorReason
ERROR_REASON_CONFLICT: ErrorReason
ERROR_REASON_DISK_FULL: ErrorReason
ERROR_REASON_FROM_FUTURE: ErrorReason
ERROR_REASON_INVALID_KEY: ErrorReason
ERROR_REASON_INVALID_REQUEST: ErrorReason
ERROR_REASON_KEY_EXISTS: ErrorReason
ERROR_REASON_KEY_TOO_HOT: ErrorReason
ERROR_REASON_NEEDS_OWN_CALL: ErrorReason
ERROR_REASON_NOT_PERMITTED: ErrorReason
ERROR_REASON_NOT_SIGNED_IN: ErrorReason
ERROR_REASON_NOT_UPGRADED: ErrorReason
ERROR_REASON_NO_ANSWER: ErrorReason
ERROR_REASON_OTHER_HISTORY: ErrorReason
ERROR_REASON_OTHER_MUTATIONS: ErrorReason
ERROR_REASON_OUTCOME_FORGOTTEN: ErrorReason
ERROR_REASON_OUTCOME_UNKNOWN: ErrorReason
ERROR_REASON_PD_UNAVAILABLE: ErrorReason
ERROR_REASON_ROLLED_BACK: ErrorReason
ERROR_REASON_SNAPSHOT_TOO_OLD: ErrorReason
ERROR_REASON_TOO_LARGE: ErrorReason
ERROR_REASON_TOO_MANY_SNAPSHOTS: ErrorReason
ERROR_REASON_UNSPECIFIED: ErrorReason
FEATURE_CHECK_VERSION: Feature
FEATURE_COUNT: Feature
FEATURE_DELETE_RANGE: Feature
FEATURE_KEEP_SNAPSHOT: Feature
FEATURE_MULTIPLEX: Feature
FEATURE_NEW_SNAPSHOT: Feature
FEATURE_TTL: Feature
FEATURE_TURNS: Feature
FEATURE_UNSPECIFIED: Feature
FEATURE_WATCH: Feature
FEATURE_WRITE: Feature
MUTATION_KIND_CHECK_ABSENT: MutationKind
MUTATION_KIND_CHECK_VERSION: MutationKind
MUTATION_KIND_DELETE: MutationKind
MUTATION_KIND_DELETE_RANGE: MutationKind
MUTATION_KIND_INSERT: MutationKind
MUTATION_KIND_INSERT_WITH_TTL: MutationKind
MUTATION_KIND_LOCK: MutationKind
MUTATION_KIND_PUT: MutationKind
MUTATION_KIND_PUT_WITH_TTL: MutationKind
MUTATION_KIND_UNSPECIFIED: MutationKind
TRANSACTION_STATE_COMMITTED: TransactionState
TRANSACTION_STATE_IN_PROGRESS: TransactionState
TRANSACTION_STATE_ROLLED_BACK: TransactionState
TRANSACTION_STATE_UNSPECIFIED: TransactionState

class AbandonRequest(_message.Message):
    __slots__ = ["read_ts", "turn"]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    TURN_FIELD_NUMBER: _ClassVar[int]
    read_ts: int
    turn: Turn
    def __init__(self, turn: _Optional[_Union[Turn, _Mapping]] = ..., read_ts: _Optional[int] = ...) -> None: ...

class AbandonResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class BatchGetRequest(_message.Message):
    __slots__ = ["keys", "new_snapshot", "read_ts"]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    NEW_SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    new_snapshot: bool
    read_ts: int
    def __init__(self, keys: _Optional[_Iterable[bytes]] = ..., read_ts: _Optional[int] = ..., new_snapshot: bool = ...) -> None: ...

class BatchGetResponse(_message.Message):
    __slots__ = ["found", "read_ts"]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    found: _containers.RepeatedCompositeFieldContainer[KeyValue]
    read_ts: int
    def __init__(self, found: _Optional[_Iterable[_Union[KeyValue, _Mapping]]] = ..., read_ts: _Optional[int] = ...) -> None: ...

class BeginAndGetRequest(_message.Message):
    __slots__ = ["for_update", "keys", "turn"]
    FOR_UPDATE_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    TURN_FIELD_NUMBER: _ClassVar[int]
    for_update: _containers.RepeatedScalarFieldContainer[bytes]
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    turn: Turn
    def __init__(self, keys: _Optional[_Iterable[bytes]] = ..., for_update: _Optional[_Iterable[bytes]] = ..., turn: _Optional[_Union[Turn, _Mapping]] = ...) -> None: ...

class BeginAndGetResponse(_message.Message):
    __slots__ = ["found", "start_ms", "start_ts", "turn"]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    START_MS_FIELD_NUMBER: _ClassVar[int]
    START_TS_FIELD_NUMBER: _ClassVar[int]
    TURN_FIELD_NUMBER: _ClassVar[int]
    found: _containers.RepeatedCompositeFieldContainer[KeyValue]
    start_ms: int
    start_ts: int
    turn: Turn
    def __init__(self, start_ts: _Optional[int] = ..., start_ms: _Optional[int] = ..., found: _Optional[_Iterable[_Union[KeyValue, _Mapping]]] = ..., turn: _Optional[_Union[Turn, _Mapping]] = ...) -> None: ...

class BeginRequest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class BeginResponse(_message.Message):
    __slots__ = ["start_ms", "start_ts"]
    START_MS_FIELD_NUMBER: _ClassVar[int]
    START_TS_FIELD_NUMBER: _ClassVar[int]
    start_ms: int
    start_ts: int
    def __init__(self, start_ts: _Optional[int] = ..., start_ms: _Optional[int] = ...) -> None: ...

class Call(_message.Message):
    __slots__ = ["abandon", "batch_get", "begin", "begin_and_get", "commit", "get", "get_status", "get_write_ids", "id", "keep_alive", "timeout_ms", "write"]
    ABANDON_FIELD_NUMBER: _ClassVar[int]
    BATCH_GET_FIELD_NUMBER: _ClassVar[int]
    BEGIN_AND_GET_FIELD_NUMBER: _ClassVar[int]
    BEGIN_FIELD_NUMBER: _ClassVar[int]
    COMMIT_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    GET_STATUS_FIELD_NUMBER: _ClassVar[int]
    GET_WRITE_IDS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KEEP_ALIVE_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    abandon: AbandonRequest
    batch_get: BatchGetRequest
    begin: BeginRequest
    begin_and_get: BeginAndGetRequest
    commit: CommitRequest
    get: GetRequest
    get_status: GetStatusRequest
    get_write_ids: GetWriteIdsRequest
    id: int
    keep_alive: KeepAliveRequest
    timeout_ms: int
    write: WriteRequest
    def __init__(self, id: _Optional[int] = ..., timeout_ms: _Optional[int] = ..., begin: _Optional[_Union[BeginRequest, _Mapping]] = ..., get: _Optional[_Union[GetRequest, _Mapping]] = ..., batch_get: _Optional[_Union[BatchGetRequest, _Mapping]] = ..., commit: _Optional[_Union[CommitRequest, _Mapping]] = ..., get_status: _Optional[_Union[GetStatusRequest, _Mapping]] = ..., begin_and_get: _Optional[_Union[BeginAndGetRequest, _Mapping]] = ..., keep_alive: _Optional[_Union[KeepAliveRequest, _Mapping]] = ..., abandon: _Optional[_Union[AbandonRequest, _Mapping]] = ..., write: _Optional[_Union[WriteRequest, _Mapping]] = ..., get_write_ids: _Optional[_Union[GetWriteIdsRequest, _Mapping]] = ...) -> None: ...

class Change(_message.Message):
    __slots__ = ["expiry_ms", "is_delete", "key", "previous", "value"]
    EXPIRY_MS_FIELD_NUMBER: _ClassVar[int]
    IS_DELETE_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    PREVIOUS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    expiry_ms: int
    is_delete: bool
    key: bytes
    previous: KeyValue
    value: bytes
    def __init__(self, key: _Optional[bytes] = ..., is_delete: bool = ..., value: _Optional[bytes] = ..., expiry_ms: _Optional[int] = ..., previous: _Optional[_Union[KeyValue, _Mapping]] = ...) -> None: ...

class ClusterLimits(_message.Message):
    __slots__ = ["batch_bytes_max", "batch_keys_max", "commit_bytes_max", "commit_mutations_max", "commit_reads_max", "keep_alive_interval_ms", "key_bytes_max", "snapshot_ttl_ms_max", "turn_keys_max", "value_bytes_max"]
    BATCH_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    BATCH_KEYS_MAX_FIELD_NUMBER: _ClassVar[int]
    COMMIT_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    COMMIT_MUTATIONS_MAX_FIELD_NUMBER: _ClassVar[int]
    COMMIT_READS_MAX_FIELD_NUMBER: _ClassVar[int]
    KEEP_ALIVE_INTERVAL_MS_FIELD_NUMBER: _ClassVar[int]
    KEY_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_TTL_MS_MAX_FIELD_NUMBER: _ClassVar[int]
    TURN_KEYS_MAX_FIELD_NUMBER: _ClassVar[int]
    VALUE_BYTES_MAX_FIELD_NUMBER: _ClassVar[int]
    batch_bytes_max: int
    batch_keys_max: int
    commit_bytes_max: int
    commit_mutations_max: int
    commit_reads_max: int
    keep_alive_interval_ms: int
    key_bytes_max: int
    snapshot_ttl_ms_max: int
    turn_keys_max: int
    value_bytes_max: int
    def __init__(self, key_bytes_max: _Optional[int] = ..., value_bytes_max: _Optional[int] = ..., commit_mutations_max: _Optional[int] = ..., commit_bytes_max: _Optional[int] = ..., commit_reads_max: _Optional[int] = ..., batch_keys_max: _Optional[int] = ..., batch_bytes_max: _Optional[int] = ..., turn_keys_max: _Optional[int] = ..., keep_alive_interval_ms: _Optional[int] = ..., snapshot_ttl_ms_max: _Optional[int] = ...) -> None: ...

class CommitRequest(_message.Message):
    __slots__ = ["deadline_ms", "mutations", "new_snapshot", "reads", "start_ts", "turn", "will_take_turn"]
    DEADLINE_MS_FIELD_NUMBER: _ClassVar[int]
    MUTATIONS_FIELD_NUMBER: _ClassVar[int]
    NEW_SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    READS_FIELD_NUMBER: _ClassVar[int]
    START_TS_FIELD_NUMBER: _ClassVar[int]
    TURN_FIELD_NUMBER: _ClassVar[int]
    WILL_TAKE_TURN_FIELD_NUMBER: _ClassVar[int]
    deadline_ms: int
    mutations: _containers.RepeatedCompositeFieldContainer[Mutation]
    new_snapshot: bool
    reads: Reads
    start_ts: int
    turn: Turn
    will_take_turn: bool
    def __init__(self, start_ts: _Optional[int] = ..., mutations: _Optional[_Iterable[_Union[Mutation, _Mapping]]] = ..., reads: _Optional[_Union[Reads, _Mapping]] = ..., turn: _Optional[_Union[Turn, _Mapping]] = ..., new_snapshot: bool = ..., will_take_turn: bool = ..., deadline_ms: _Optional[int] = ...) -> None: ...

class CommitResponse(_message.Message):
    __slots__ = ["commit_ts"]
    COMMIT_TS_FIELD_NUMBER: _ClassVar[int]
    commit_ts: int
    def __init__(self, commit_ts: _Optional[int] = ...) -> None: ...

class CommittedChanges(_message.Message):
    __slots__ = ["changes", "commit_ts", "has_more", "start_ts"]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    COMMIT_TS_FIELD_NUMBER: _ClassVar[int]
    HAS_MORE_FIELD_NUMBER: _ClassVar[int]
    START_TS_FIELD_NUMBER: _ClassVar[int]
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    commit_ts: int
    has_more: bool
    start_ts: int
    def __init__(self, commit_ts: _Optional[int] = ..., start_ts: _Optional[int] = ..., changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., has_more: bool = ...) -> None: ...

class CountRequest(_message.Message):
    __slots__ = ["end_key", "new_snapshot", "read_ts", "start_key"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    NEW_SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    new_snapshot: bool
    read_ts: int
    start_key: bytes
    def __init__(self, start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., read_ts: _Optional[int] = ..., new_snapshot: bool = ...) -> None: ...

class CountResponse(_message.Message):
    __slots__ = ["count", "read_ts"]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    count: int
    read_ts: int
    def __init__(self, count: _Optional[int] = ..., read_ts: _Optional[int] = ...) -> None: ...

class DeleteRangeRequest(_message.Message):
    __slots__ = ["all_keys", "end_key", "start_key"]
    ALL_KEYS_FIELD_NUMBER: _ClassVar[int]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    all_keys: bool
    end_key: bytes
    start_key: bytes
    def __init__(self, start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., all_keys: bool = ...) -> None: ...

class DeleteRangeResponse(_message.Message):
    __slots__ = ["deleted", "resume_key"]
    DELETED_FIELD_NUMBER: _ClassVar[int]
    RESUME_KEY_FIELD_NUMBER: _ClassVar[int]
    deleted: int
    resume_key: bytes
    def __init__(self, deleted: _Optional[int] = ..., resume_key: _Optional[bytes] = ...) -> None: ...

class Error(_message.Message):
    __slots__ = ["key", "reason"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    reason: ErrorReason
    def __init__(self, reason: _Optional[_Union[ErrorReason, str]] = ..., key: _Optional[bytes] = ...) -> None: ...

class ErrorDetail(_message.Message):
    __slots__ = ["type_url", "value"]
    TYPE_URL_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    type_url: str
    value: Error
    def __init__(self, type_url: _Optional[str] = ..., value: _Optional[_Union[Error, _Mapping]] = ...) -> None: ...

class ErrorStatus(_message.Message):
    __slots__ = ["code", "details", "message"]
    CODE_FIELD_NUMBER: _ClassVar[int]
    DETAILS_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    code: int
    details: _containers.RepeatedCompositeFieldContainer[ErrorDetail]
    message: str
    def __init__(self, code: _Optional[int] = ..., message: _Optional[str] = ..., details: _Optional[_Iterable[_Union[ErrorDetail, _Mapping]]] = ...) -> None: ...

class GetClusterRequest(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class GetClusterResponse(_message.Message):
    __slots__ = ["cluster_id", "features", "limits", "stores"]
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    FEATURES_FIELD_NUMBER: _ClassVar[int]
    LIMITS_FIELD_NUMBER: _ClassVar[int]
    STORES_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    features: _containers.RepeatedScalarFieldContainer[Feature]
    limits: ClusterLimits
    stores: _containers.RepeatedCompositeFieldContainer[StoreInfo]
    def __init__(self, cluster_id: _Optional[str] = ..., stores: _Optional[_Iterable[_Union[StoreInfo, _Mapping]]] = ..., limits: _Optional[_Union[ClusterLimits, _Mapping]] = ..., features: _Optional[_Iterable[_Union[Feature, str]]] = ...) -> None: ...

class GetRequest(_message.Message):
    __slots__ = ["key", "read_ts"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    read_ts: int
    def __init__(self, key: _Optional[bytes] = ..., read_ts: _Optional[int] = ...) -> None: ...

class GetResponse(_message.Message):
    __slots__ = ["found"]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    found: KeyValue
    def __init__(self, found: _Optional[_Union[KeyValue, _Mapping]] = ...) -> None: ...

class GetStatusRequest(_message.Message):
    __slots__ = ["must_end", "primary_key", "start_ts"]
    MUST_END_FIELD_NUMBER: _ClassVar[int]
    PRIMARY_KEY_FIELD_NUMBER: _ClassVar[int]
    START_TS_FIELD_NUMBER: _ClassVar[int]
    must_end: bool
    primary_key: bytes
    start_ts: int
    def __init__(self, start_ts: _Optional[int] = ..., primary_key: _Optional[bytes] = ..., must_end: bool = ...) -> None: ...

class GetStatusResponse(_message.Message):
    __slots__ = ["commit_ts", "state"]
    COMMIT_TS_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    commit_ts: int
    state: TransactionState
    def __init__(self, state: _Optional[_Union[TransactionState, str]] = ..., commit_ts: _Optional[int] = ...) -> None: ...

class GetWriteIdsRequest(_message.Message):
    __slots__ = ["count"]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    count: int
    def __init__(self, count: _Optional[int] = ...) -> None: ...

class GetWriteIdsResponse(_message.Message):
    __slots__ = ["ids", "ttl_ms"]
    IDS_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    ids: _containers.RepeatedScalarFieldContainer[int]
    ttl_ms: int
    def __init__(self, ids: _Optional[_Iterable[int]] = ..., ttl_ms: _Optional[int] = ...) -> None: ...

class KeepAliveRequest(_message.Message):
    __slots__ = ["read_ts", "snapshot_ttl_ms", "turn"]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_TTL_MS_FIELD_NUMBER: _ClassVar[int]
    TURN_FIELD_NUMBER: _ClassVar[int]
    read_ts: int
    snapshot_ttl_ms: int
    turn: Turn
    def __init__(self, turn: _Optional[_Union[Turn, _Mapping]] = ..., read_ts: _Optional[int] = ..., snapshot_ttl_ms: _Optional[int] = ...) -> None: ...

class KeepAliveResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class KeyRange(_message.Message):
    __slots__ = ["end_key", "start_key"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    start_key: bytes
    def __init__(self, start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ...) -> None: ...

class KeyValue(_message.Message):
    __slots__ = ["commit_ts", "expiry_ms", "key", "value"]
    COMMIT_TS_FIELD_NUMBER: _ClassVar[int]
    EXPIRY_MS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    commit_ts: int
    expiry_ms: int
    key: bytes
    value: bytes
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., commit_ts: _Optional[int] = ..., expiry_ms: _Optional[int] = ...) -> None: ...

class Leader(_message.Message):
    __slots__ = ["address", "end_key", "start_key", "store_id"]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    STORE_ID_FIELD_NUMBER: _ClassVar[int]
    address: str
    end_key: bytes
    start_key: bytes
    store_id: int
    def __init__(self, start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., store_id: _Optional[int] = ..., address: _Optional[str] = ...) -> None: ...

class MultiplexRequest(_message.Message):
    __slots__ = ["calls", "wants_leaders"]
    CALLS_FIELD_NUMBER: _ClassVar[int]
    WANTS_LEADERS_FIELD_NUMBER: _ClassVar[int]
    calls: _containers.RepeatedCompositeFieldContainer[Call]
    wants_leaders: bool
    def __init__(self, calls: _Optional[_Iterable[_Union[Call, _Mapping]]] = ..., wants_leaders: bool = ...) -> None: ...

class MultiplexResponse(_message.Message):
    __slots__ = ["leaders", "replies"]
    LEADERS_FIELD_NUMBER: _ClassVar[int]
    REPLIES_FIELD_NUMBER: _ClassVar[int]
    leaders: _containers.RepeatedCompositeFieldContainer[Leader]
    replies: _containers.RepeatedCompositeFieldContainer[Reply]
    def __init__(self, replies: _Optional[_Iterable[_Union[Reply, _Mapping]]] = ..., leaders: _Optional[_Iterable[_Union[Leader, _Mapping]]] = ...) -> None: ...

class Mutation(_message.Message):
    __slots__ = ["end_key", "expiry_ms", "key", "kind", "ttl_ms", "value", "version"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    EXPIRY_MS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    expiry_ms: int
    key: bytes
    kind: MutationKind
    ttl_ms: int
    value: bytes
    version: int
    def __init__(self, kind: _Optional[_Union[MutationKind, str]] = ..., key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., expiry_ms: _Optional[int] = ..., ttl_ms: _Optional[int] = ..., version: _Optional[int] = ..., end_key: _Optional[bytes] = ...) -> None: ...

class Reads(_message.Message):
    __slots__ = ["keys", "ranges"]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    RANGES_FIELD_NUMBER: _ClassVar[int]
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    ranges: _containers.RepeatedCompositeFieldContainer[KeyRange]
    def __init__(self, keys: _Optional[_Iterable[bytes]] = ..., ranges: _Optional[_Iterable[_Union[KeyRange, _Mapping]]] = ...) -> None: ...

class Reply(_message.Message):
    __slots__ = ["abandon", "batch_get", "begin", "begin_and_get", "commit", "error", "get", "get_status", "get_write_ids", "id", "keep_alive", "write"]
    ABANDON_FIELD_NUMBER: _ClassVar[int]
    BATCH_GET_FIELD_NUMBER: _ClassVar[int]
    BEGIN_AND_GET_FIELD_NUMBER: _ClassVar[int]
    BEGIN_FIELD_NUMBER: _ClassVar[int]
    COMMIT_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    GET_STATUS_FIELD_NUMBER: _ClassVar[int]
    GET_WRITE_IDS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KEEP_ALIVE_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    abandon: AbandonResponse
    batch_get: BatchGetResponse
    begin: BeginResponse
    begin_and_get: BeginAndGetResponse
    commit: CommitResponse
    error: ErrorStatus
    get: GetResponse
    get_status: GetStatusResponse
    get_write_ids: GetWriteIdsResponse
    id: int
    keep_alive: KeepAliveResponse
    write: WriteResponse
    def __init__(self, id: _Optional[int] = ..., error: _Optional[_Union[ErrorStatus, _Mapping]] = ..., begin: _Optional[_Union[BeginResponse, _Mapping]] = ..., get: _Optional[_Union[GetResponse, _Mapping]] = ..., batch_get: _Optional[_Union[BatchGetResponse, _Mapping]] = ..., commit: _Optional[_Union[CommitResponse, _Mapping]] = ..., get_status: _Optional[_Union[GetStatusResponse, _Mapping]] = ..., begin_and_get: _Optional[_Union[BeginAndGetResponse, _Mapping]] = ..., keep_alive: _Optional[_Union[KeepAliveResponse, _Mapping]] = ..., abandon: _Optional[_Union[AbandonResponse, _Mapping]] = ..., write: _Optional[_Union[WriteResponse, _Mapping]] = ..., get_write_ids: _Optional[_Union[GetWriteIdsResponse, _Mapping]] = ...) -> None: ...

class ScanRequest(_message.Message):
    __slots__ = ["end_key", "key_only", "limit", "new_snapshot", "read_ts", "reverse", "start_key"]
    END_KEY_FIELD_NUMBER: _ClassVar[int]
    KEY_ONLY_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    NEW_SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    REVERSE_FIELD_NUMBER: _ClassVar[int]
    START_KEY_FIELD_NUMBER: _ClassVar[int]
    end_key: bytes
    key_only: bool
    limit: int
    new_snapshot: bool
    read_ts: int
    reverse: bool
    start_key: bytes
    def __init__(self, start_key: _Optional[bytes] = ..., end_key: _Optional[bytes] = ..., read_ts: _Optional[int] = ..., limit: _Optional[int] = ..., reverse: bool = ..., key_only: bool = ..., new_snapshot: bool = ...) -> None: ...

class ScanResponse(_message.Message):
    __slots__ = ["found", "read_ts"]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    READ_TS_FIELD_NUMBER: _ClassVar[int]
    found: _containers.RepeatedCompositeFieldContainer[KeyValue]
    read_ts: int
    def __init__(self, found: _Optional[_Iterable[_Union[KeyValue, _Mapping]]] = ..., read_ts: _Optional[int] = ...) -> None: ...

class StoreInfo(_message.Message):
    __slots__ = ["address", "id", "is_up", "zone"]
    ADDRESS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    IS_UP_FIELD_NUMBER: _ClassVar[int]
    ZONE_FIELD_NUMBER: _ClassVar[int]
    address: str
    id: int
    is_up: bool
    zone: str
    def __init__(self, id: _Optional[int] = ..., address: _Optional[str] = ..., zone: _Optional[str] = ..., is_up: bool = ...) -> None: ...

class Turn(_message.Message):
    __slots__ = ["owner", "read_keys", "read_ranges", "write_keys", "write_ranges"]
    OWNER_FIELD_NUMBER: _ClassVar[int]
    READ_KEYS_FIELD_NUMBER: _ClassVar[int]
    READ_RANGES_FIELD_NUMBER: _ClassVar[int]
    WRITE_KEYS_FIELD_NUMBER: _ClassVar[int]
    WRITE_RANGES_FIELD_NUMBER: _ClassVar[int]
    owner: int
    read_keys: _containers.RepeatedScalarFieldContainer[bytes]
    read_ranges: _containers.RepeatedCompositeFieldContainer[KeyRange]
    write_keys: _containers.RepeatedScalarFieldContainer[bytes]
    write_ranges: _containers.RepeatedCompositeFieldContainer[KeyRange]
    def __init__(self, write_keys: _Optional[_Iterable[bytes]] = ..., write_ranges: _Optional[_Iterable[_Union[KeyRange, _Mapping]]] = ..., read_keys: _Optional[_Iterable[bytes]] = ..., read_ranges: _Optional[_Iterable[_Union[KeyRange, _Mapping]]] = ..., owner: _Optional[int] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ["after_ts", "history_id", "hold", "key_only", "ranges", "until_ts", "with_previous"]
    AFTER_TS_FIELD_NUMBER: _ClassVar[int]
    HISTORY_ID_FIELD_NUMBER: _ClassVar[int]
    HOLD_FIELD_NUMBER: _ClassVar[int]
    KEY_ONLY_FIELD_NUMBER: _ClassVar[int]
    RANGES_FIELD_NUMBER: _ClassVar[int]
    UNTIL_TS_FIELD_NUMBER: _ClassVar[int]
    WITH_PREVIOUS_FIELD_NUMBER: _ClassVar[int]
    after_ts: int
    history_id: str
    hold: str
    key_only: bool
    ranges: _containers.RepeatedCompositeFieldContainer[KeyRange]
    until_ts: int
    with_previous: bool
    def __init__(self, ranges: _Optional[_Iterable[_Union[KeyRange, _Mapping]]] = ..., after_ts: _Optional[int] = ..., until_ts: _Optional[int] = ..., history_id: _Optional[str] = ..., key_only: bool = ..., with_previous: bool = ..., hold: _Optional[str] = ...) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ["history_id", "resolved_ms", "resolved_ts", "transactions"]
    HISTORY_ID_FIELD_NUMBER: _ClassVar[int]
    RESOLVED_MS_FIELD_NUMBER: _ClassVar[int]
    RESOLVED_TS_FIELD_NUMBER: _ClassVar[int]
    TRANSACTIONS_FIELD_NUMBER: _ClassVar[int]
    history_id: str
    resolved_ms: int
    resolved_ts: int
    transactions: _containers.RepeatedCompositeFieldContainer[CommittedChanges]
    def __init__(self, transactions: _Optional[_Iterable[_Union[CommittedChanges, _Mapping]]] = ..., resolved_ts: _Optional[int] = ..., resolved_ms: _Optional[int] = ..., history_id: _Optional[str] = ...) -> None: ...

class WriteRequest(_message.Message):
    __slots__ = ["add", "deadline_ms", "id", "key", "put", "remove", "ttl_ms"]
    ADD_FIELD_NUMBER: _ClassVar[int]
    DEADLINE_MS_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    REMOVE_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    add: int
    deadline_ms: int
    id: int
    key: bytes
    put: bytes
    remove: bool
    ttl_ms: int
    def __init__(self, key: _Optional[bytes] = ..., put: _Optional[bytes] = ..., remove: bool = ..., add: _Optional[int] = ..., ttl_ms: _Optional[int] = ..., id: _Optional[int] = ..., deadline_ms: _Optional[int] = ...) -> None: ...

class WriteResponse(_message.Message):
    __slots__ = ["commit_ts", "sum"]
    COMMIT_TS_FIELD_NUMBER: _ClassVar[int]
    SUM_FIELD_NUMBER: _ClassVar[int]
    commit_ts: int
    sum: int
    def __init__(self, commit_ts: _Optional[int] = ..., sum: _Optional[int] = ...) -> None: ...

class MutationKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class TransactionState(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class Feature(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class ErrorReason(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
