/**
 * Lists the functions in Node's bindings that have been reviewed and are safe to leave unchanged. Any function that is
 * neither listed here nor replaced by a file in this directory is rejected, with one of the reasons in `../reasons.ts`.
 * `npm run refused-functions` lists the rejected functions for the running version of Node.
 */

const ZLIB_METHODS = '(writeSync close params reset)';
const STREAM_METHODS = `readStart readStop shutdown useUserBuffer writev writeBuffer writeAsciiString writeLatin1String writeUcs2String
  writeUtf8String`;

/**
 * For each binding, the functions that are safe to leave unchanged, because they either are pure computations or only
 * load the program's code. The methods of a class are listed in parentheses after its name. The key `process` stands
 * for the `process` object, into which Node copies functions from the bindings before they can be replaced.
 */
export const UNCHANGED: Readonly<Record<string, string>> = {
  async_context_frame: 'getContinuationPreservedEmbedderData setContinuationPreservedEmbedderData',
  async_wrap: `setupHooks setCallbackTrampoline pushAsyncContext popAsyncContext executionAsyncResource clearAsyncIdStack
    queueDestroyAsyncId setPromiseHooks getPromiseHooks registerDestroyHook lazyExecutionAsyncResource`,
  blob: 'createBlob storeDataObject getDataObject revokeObjectURL concat',
  block_list: `SocketAddress(detail legacyDetail flowlabel) BlockList(addAddress addRange addSubnet check getRules addAddresses
    removeAddress removeRange removeSubnet checkString getSize clear)`,
  buffer: `atob btoa byteLengthUtf8 copy compare compareOffset fill indexOfBuffer indexOfNumber indexOfString copyArrayBuffer
    createUnsafeArrayBuffer getZeroFillToggle swap16 swap32 swap64 isUtf8 isAscii asciiSlice base64Slice base64urlSlice latin1Slice
    hexSlice ucs2Slice utf8Slice base64Write base64urlWrite hexWrite ucs2Write asciiWriteStatic latin1WriteStatic utf8WriteStatic
    setDetachKey arrayBufferAlignedOffset byteLengthUtf8Fast stringLengthUtf8 isLatin1 mask`,
  builtins:
    'getCacheUsage compileFunction hasCachedBuiltins setInternalLoaders importBuiltinSourceTextModule',
  cares_wrap: `canonicalizeIP convertIpv6StringToBuffer strerror GetAddrInfoReqWrap GetNameInfoReqWrap QueryReqWrap
    ChannelWrap(setServers setLocalAddress cancel)`,
  cjs_lexer: 'parse',
  contextify: `ContextifyScript(createCachedData runInContext) compileFunction compileFunctionForCJSLoader containsModuleSyntax
    shouldRetryAsESM`,
  credentials: 'safeGetenv',
  crypto: `CipherBase(init initiv update final setAutoPadding getAuthTag setAuthTag setAAD) getSSLCiphers getCiphers getCipherInfo
    privateEncrypt privateDecrypt publicDecrypt statelessDH ECDHConvertKey getCurves
    ECDH(computeSecret getPublicKey getPrivateKey setPublicKey setPrivateKey) Hash(update digest) getHashes getCachedAliases
    oneShotDigest internalVerifyIntegrity Hmac(init update digest) Mac(update final) getMacs getCachedMacAliases
    KeyObjectHandle(init getSymmetricKeySize getAsymmetricKeyType checkEcKeyData export exportJwk initECRaw initEDRaw initJwk
    keyDetail equals initPqcRaw initECPrivateRaw rawPublicKey rawPrivateKey exportECPublicRaw exportECPrivateRaw rawSeed getKeyType
    exportECPrivatePkcs8) isKeyAlgorithmAvailable getX509CertificateSnapshot parseX509Snapshot
    createNativeKeyObjectClass createCryptoKeyClass getCryptoKeySlots isCryptoKey getKeyObjectSlots isKeyObject getPqcKeyTypes
    Sign() Verify(init update verify) certVerifySpkac certExportPublicKey certExportChallenge timingSafeEqual getFipsCrypto
    getFipsCryptoGeneration setupFipsIndicatorChannel secureBuffer getOpenSSLSecLevelCrypto parseX509 parsePKCS12
    createX509CertificateClass isX509Certificate getBundledRootCertificates getCertificateCompressionAlgorithms
    SecureContext(init close addCACert addCRL enableTicketKeyCallback getCertificate getIssuer getMaxProto getMinProto getTicketKeys
    loadPKCS12 setAllowPartialTrustChain setCert setCertificateCompression setCipherSuites setCiphers setDHParam setECDHCurve setKey
    setMaxProto setMinProto setOptions setSessionIdContext setSessionTimeout setSigalgs setTicketKeys useOwnCA)`,
  diagnostics_channel: 'getOrCreateChannelIndex linkNativeChannel notifyChannelActive notifyChannelInactive',
  encoding_binding: 'encodeInto encodeUtf8String decodeUTF8 decodeLatin1 toASCII toUnicode decodeWindows1252',
  errors: `setPrepareStackTraceCallback setGetSourceMapErrorSource setSourceMapsEnabled setMaybeCacheGeneratedSourceMap
    setEnhanceStackForFatalException noSideEffectsToString triggerUncaughtException getErrorSourcePositions`,
  fs: 'FSReqCallback(cancel) getFormatOfExtensionlessFile legacyMainResolve',
  http2: `nghttp2ErrorString refreshDefaultSettings packSettings setCallbackFunctions Http2Session(altsvc destroy goaway hasPendingData
    localSettings origin receive refreshState remoteSettings request setGracefulClose setLocalWindowSize setNextStreamID
    updateChunksSent) Http2Stream(${STREAM_METHODS} destroy id info priority pushPromise refreshState respond rstStream trailers
    consumeInbound)`,
  http_parser:
    'HTTPParser(close free remove execute finish initialize pause resume getCurrentBuffer consume unconsume) ConnectionsList()',
  icu: 'getStringWidth icuErrName transcode getConverter decode hasConverter',
  // These functions are needed when a debugger is attached to the harness.
  inspector: `consoleCall setConsoleExtensionInstaller callAndPauseOnStart url asyncTaskScheduled asyncTaskCanceled asyncTaskStarted
    asyncTaskFinished registerAsyncHook isEnabled emitProtocolEvent setupNetworkTracking putNetworkResource`,
  ipc_serdes: 'serialize deserialize',
  js_stream: `JSStream(${STREAM_METHODS} emitEOF finishShutdown finishWrite readBuffer)`,
  messaging: `MessageChannel MessagePort(hasRef) receiveMessageOnPort stopMessagePort exposeLazyDOMExceptionProperty setDeserializerCreateObjectFunction
    structuredClone DOMException QuotaExceededError`,
  module_wrap: `ModuleWrap(link getModuleRequests instantiateSync evaluateSync getNamespaceSync instantiate evaluate setExport
    createCachedData getNamespace getStatus isGraphAsync hasTopLevelAwait hasAsyncGraph getError setModuleSourceObject
    getModuleSourceObject) setImportModuleDynamicallyCallback setInitializeImportMetaObjectCallback createRequiredModuleFacade
    throwIfPromiseRejected setImportMetaResolveInitializer`,
  modules: `readPackageJSON getNearestParentPackageJSONType getNearestParentPackageJSON getPackageScopeConfig getPackageType
    parsePackageJSON setLazyPathHelpers enableCompileCache getCompileCacheDir flushCompileCache getCompileCacheEntry
    saveCompileCacheEntry getRootPackageJSON`,
  options: `getCLIOptionsValues getCLIOptionsInfo getEmbedderOptions getEnvOptionsInputType getOptionsAsFlags
    getNamespaceOptionsInputType parseNodeOptionsEnvVar`,
  performance: `setupObservers notify markBootstrapComplete installGarbageCollectionTracking removeGarbageCollectionTracking
    Histogram(add countBigInt exceedsBigInt minBigInt maxBigInt percentileBigInt percentiles percentilesBigInt subtract
    recordCorrected ksTest percentilesAt linearBuckets logBuckets meanCI welchTest mannWhitneyTest cohensD cliffsD percentileCI
    export)`,
  permission: 'has drop',
  pipe_wrap: 'PipeConnectWrap',
  process: `binding assert exit nextTick _tickCallback emitWarning openStdin getBuiltinModule ref unref setSourceMapsEnabled
    setUncaughtExceptionCaptureCallback addUncaughtExceptionCaptureCallback hasUncaughtExceptionCaptureCallback
    _startProfilerIdleNotifier _stopProfilerIdleNotifier`,
  report: 'getExcludeNetwork setExcludeNetwork getExcludeEnv setExcludeEnv',
  sea: 'isSea isExperimentalSeaWarningNeeded isVfsEnabled',
  serdes: `Serializer(writeHeader writeValue releaseBuffer transferArrayBuffer writeUint32 writeUint64 writeDouble writeRawBytes
    _setTreatArrayBufferViewsAsHostObjects _getDataCloneError) Deserializer(readHeader readValue getWireFormatVersion
    transferArrayBuffer readUint32 readUint64 readDouble _readRawBytes)`,
  stream_wrap: 'ShutdownWrap WriteWrap',
  string_decoder: 'decode flush',
  task_queue: 'enqueueMicrotask setTickCallback runMicrotasks setPromiseRejectCallback',
  tcp_wrap: 'TCPConnectWrap',
  tls_wrap: `TLSWrap(${STREAM_METHODS} certCbDone clientHelloDone destroySSL enableALPNCb enableCertCb enableKeylogCallback
    enablePskCallback enableSessionCallbacks endParser exportKeyingMaterial getALPNNegotiatedProtocol getCertificate getCipher
    getEphemeralKeyInfo getFinished getPeerCertificate getPeerFinished getPeerX509Certificate getProtocol getServername getSession
    getSharedSigalgs getTLSTicket getX509Certificate hasPeerCertificate isSessionReused loadSession newSessionDone receive renegotiate
    requestOCSP setALPNProtocols setKeyCert setMaxSendFragment setOCSPResponse setPskIdentityHint setServername setSession
    setVerifyMode start verifyError writesIssuedByPrevListenerDone)`,
  trace_events: `getEnabledCategories setTraceCategoryStateUpdateHandler getCategoryEnabledBuffer isTraceCategoryEnabled trace
    hasAgent`,
  types: `isArgumentsObject isArrayBuffer isAsyncFunction isBigIntObject isBooleanObject isDataView isDate isExternal
    isGeneratorFunction isGeneratorObject isMap isMapIterator isModuleNamespaceObject isNativeError isNumberObject isPromise isProxy
    isRegExp isSet isSetIterator isSharedArrayBuffer isStringObject isSymbolObject isWeakMap isWeakSet isAnyArrayBuffer
    isBoxedPrimitive isEventTarget`,
  udp_wrap: 'SendWrap',
  url: 'domainToASCII domainToUnicode format getOrigin parse pathToFileURL update canParse',
  url_pattern: 'URLPattern(exec test)',
  util: `isInsideNodeModules defineLazyProperties getPromiseDetails getProxyDetails getCallerLocation previewEntries
    getOwnNonIndexProperties getConstructorName getExternalValue getCallSites parseEnv arrayBufferViewHasBuffer isArrayBuffer
    isArrayBufferView isAsyncFunction isDataView isDate isExternal isMap isMapIterator isNativeError isPromise isRegExp isSet
    isSetIterator isTypedArray isUint8Array isAnyArrayBuffer constructSharedArrayBuffer getSharedArrayBufferGrowable
    markPromiseAsHandled guessHandleType getSystemErrorName getSystemErrorMessage isConstructor`,
  uv: 'errname getErrorMap getErrorMessage',
  v8: 'cachedDataVersionTag isStringOneByteRepresentation',
  wasm_web_api: 'setImplementation',
  zlib: `crc32 crc32c Zlib${ZLIB_METHODS} BrotliEncoder${ZLIB_METHODS} BrotliDecoder${ZLIB_METHODS} ZstdCompress${ZLIB_METHODS}
    ZstdDecompress${ZLIB_METHODS}`,
};
