#include "support.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "lib/env/os/exit.h"

struct jni_block {
    struct jni_block *next;
};

/* Not a shutdown hook: those run beside the application's own, which may still work under a lock.
 * When the C library exits, the JVM has stopped all Java threads. */
JNIEXPORT jint JNICALL JNI_OnLoad(JavaVM *vm, void *reserved) {
    ql_spell_options(QL_SPELL_JAVA);
    return quorumlock_at_exit(ql_close_all) == 0 ? JNI_VERSION_1_8 : JNI_ERR;
}

static int pending(JNIEnv *env) { return (*env)->ExceptionCheck(env); }

static jclass find(JNIEnv *env, const char *name) {
    return pending(env) ? NULL : (*env)->FindClass(env, name);
}

static void *allocate(jni_scope *scope, size_t size) {
    struct jni_block *block = malloc(sizeof *block + size);
    if (block == NULL) {
        jclass error = find(scope->env, "java/lang/OutOfMemoryError");
        if (error != NULL) (*scope->env)->ThrowNew(scope->env, error, "native memory");
        return NULL;
    }
    block->next = scope->blocks;
    scope->blocks = block;
    return block + 1;
}

const char *jni_text(jni_scope *scope, jbyteArray bytes) {
    JNIEnv *env = scope->env;
    if (bytes == NULL || pending(env)) return NULL;
    const jsize length = (*env)->GetArrayLength(env, bytes);
    char *text = allocate(scope, (size_t)length + 1);
    if (text == NULL) return NULL;
    (*env)->GetByteArrayRegion(env, bytes, 0, length, (jbyte *)text);
    text[length] = '\0';
    return text;
}

const char *jni_text_at(jni_scope *scope, jobjectArray texts, jsize index) {
    JNIEnv *env = scope->env;
    if (pending(env)) return NULL;
    jbyteArray bytes = (*env)->GetObjectArrayElement(env, texts, index);
    const char *text = jni_text(scope, bytes);
    (*env)->DeleteLocalRef(env, bytes);
    return text;
}

const char **jni_texts(jni_scope *scope, jobjectArray texts) {
    const jsize count = (*scope->env)->GetArrayLength(scope->env, texts);
    const char **all = allocate(scope, (size_t)count * sizeof(const char *));
    for (jsize i = 0; all != NULL && i < count; ++i) all[i] = jni_text_at(scope, texts, i);
    return all;
}

double jni_double(jlong bits) {
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

int jni_failed(jni_scope *scope) {
    if (!pending(scope->env)) return 0;
    jni_end(scope);
    return 1;
}

void jni_end(jni_scope *scope) {
    while (scope->blocks != NULL) {
        struct jni_block *block = scope->blocks;
        scope->blocks = block->next;
        free(block);
    }
}

jobject jni_string(JNIEnv *env, const char *text) {
    if (text == NULL || pending(env)) return NULL;
    const char *end = text;
    while (*end != '\0' && (unsigned char)*end < 0x80) ++end;
    if (*end == '\0') return (*env)->NewStringUTF(env, text);

    if (!jni_begin_record(env)) return NULL;
    const jsize length = (jsize)strlen(text);
    jbyteArray bytes = (*env)->NewByteArray(env, length);
    if (bytes != NULL) (*env)->SetByteArrayRegion(env, bytes, 0, length, (const jbyte *)text);
    return jni_end_record(env, "java/lang/String", "([BLjava/lang/String;)V", bytes,
                          jni_string(env, "UTF-8"));
}

jobjectArray jni_array(JNIEnv *env, const char *type, size_t count) {
    jclass found = find(env, type);
    return found == NULL ? NULL : (*env)->NewObjectArray(env, (jsize)count, found, NULL);
}

void jni_store(JNIEnv *env, jobjectArray array, size_t index, jobject element) {
    if (!pending(env)) (*env)->SetObjectArrayElement(env, array, (jsize)index, element);
    (*env)->DeleteLocalRef(env, element);
}

int jni_begin_record(JNIEnv *env) { return !pending(env) && (*env)->PushLocalFrame(env, 16) == 0; }

jobject jni_end_record(JNIEnv *env, const char *type, const char *signature, ...) {
    jclass found = find(env, type);
    jmethodID make = found == NULL ? NULL : (*env)->GetMethodID(env, found, "<init>", signature);
    va_list members;
    va_start(members, signature);
    jobject made = make == NULL ? NULL : (*env)->NewObjectV(env, found, make, members);
    va_end(members);
    return (*env)->PopLocalFrame(env, pending(env) ? NULL : made);
}

void jni_throw(JNIEnv *env, const ql_error *error, const char *argument) {
    jobject name = jni_string(env, argument);
    jobject message = jni_string(env, error->message);
    jclass type = find(env, "quorumlock/Results");
    if (type == NULL) return;
    jmethodID raise =
        (*env)->GetStaticMethodID(env, type, "raise", "(ILjava/lang/String;Ljava/lang/String;)V");
    if (raise == NULL) return;
    (*env)->CallStaticVoidMethod(env, type, raise, (jint)error->code, name, message);
}
