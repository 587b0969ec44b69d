#include "lib/telemetry/otlp_text.h"

// The linker must not merge our inline functions with those of a program's nlohmann-json.
#define nlohmann quorumlock_json
#include <nlohmann/json.hpp>

#include "lib/base/text.h"

namespace quorumlock::telemetry {

namespace {

using nlohmann::json;

constexpr std::size_t kMostSaid = 200;
constexpr int kInternal = 1;    ///< SPAN_KIND_INTERNAL
constexpr int kError = 2;       ///< STATUS_CODE_ERROR
constexpr int kCumulative = 2;  ///< AGGREGATION_TEMPORALITY_CUMULATIVE

json attribute(const std::string& key, json value) {
    return {{"key", key}, {"value", std::move(value)}};
}

/// The attributes of a resource or a series.
template <class Texts>
json attributes_of(const Texts& texts) {
    json list = json::array();
    for (const auto& [key, value] : texts) {
        list.push_back(attribute(std::string(key), {{"stringValue", printable(value)}}));
    }
    return list;
}

json attributes_of(const FinishedSpan& span) {
    json list = json::array();
    for (const auto& [key, value] : span.attributes) {
        if (const auto* text = std::get_if<std::string>(&value)) {
            list.push_back(attribute(key, {{"stringValue", printable(*text)}}));
        } else if (const auto* number = std::get_if<double>(&value)) {
            list.push_back(attribute(key, {{"doubleValue", *number}}));
        } else {
            list.push_back(attribute(key, {{"boolValue", std::get<bool>(value)}}));
        }
    }
    return list;
}

json status_of(const FinishedSpan& span) {
    json status = json::object();  // unset: no error
    if (span.ok) return status;
    status["code"] = kError;
    for (const auto& [key, value] : span.attributes) {
        const auto* text = std::get_if<std::string>(&value);
        if (key == "error.type" && text != nullptr) status["message"] = printable(*text);
    }
    return status;
}

void put(json& point, std::uint64_t value) { point["asInt"] = std::to_string(value); }

void put(json& point, const Histogram& value) {
    std::uint64_t all = 0;
    for (const std::uint64_t count : value.counts()) {
        all += count;
        point["bucketCounts"].push_back(std::to_string(count));
    }
    for (const std::int64_t end : Histogram::kEnds) {
        point["explicitBounds"].push_back(static_cast<double>(end) / 1e6);
    }
    point["count"] = std::to_string(all);
    point["sum"] = std::chrono::duration<double>(value.sum()).count();
}

/// `kind` is "Spans" or "Metrics", and `name` is the same in lower case.
std::string request_of(const std::string& kind, const char* name, json list,
                       const OtlpResource& resource) {
    json scope;
    scope["scope"] = {{"name", "quorumlock"}};
    scope[name] = std::move(list);
    json all;
    all["resource"]["attributes"] = attributes_of(resource);
    all["scope" + kind] = json::array({std::move(scope)});
    json request;
    request["resource" + kind] = json::array({std::move(all)});
    return request.dump(-1, ' ', false, json::error_handler_t::replace);
}

/// protobuf's JSON writes 64-bit numbers as text, but some receivers write them as numbers.
std::size_t count_of(const json& object, const char* name) {
    const auto found = object.find(name);
    if (found == object.end()) return 0;
    if (found->is_number_unsigned()) return found->get<std::size_t>();
    if (!found->is_string()) return 0;
    return parse_number<std::uint32_t>(found->get<std::string>()).value_or(0);
}

std::string text_of(const json& object, const char* name) {
    const auto found = object.find(name);
    return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

void read_success(const env::HttpAnswer& answer, std::span<const std::string> secrets,
                  OtlpVerdict& verdict) {
    const json body = json::parse(answer.body, nullptr, false);
    if (answer.cut || (!answer.body.empty() && !body.is_object())) {
        verdict.why = "unexpected answer " + std::to_string(answer.status) + ": " +
                      without_secrets(std::string(answer.body.substr(0, 100)), secrets, kMostSaid) +
                      " (is this an OTLP/HTTP receiver?)";
        return;
    }
    verdict.what = OtlpVerdict::What::taken;
    if (!body.is_object()) return;
    const auto partial = body.find("partialSuccess");
    if (partial == body.end() || !partial->is_object()) return;
    verdict.rejected =
        count_of(*partial, "rejectedSpans") + count_of(*partial, "rejectedDataPoints");
    verdict.why = without_secrets(text_of(*partial, "errorMessage"), secrets, kMostSaid);
    if (verdict.rejected > 0 && verdict.why.empty()) verdict.why = "the receiver gives no reason";
}

}  // namespace

FinishedSpan finished(const Span& span) {
    FinishedSpan made;
    made.name = span.name;
    made.start = span.start;
    made.end = span.end;
    made.ok = span.ok;
    made.attributes.reserve(span.attributes.size());
    for (const SpanAttribute& one : span.attributes) {
        auto& [key, value] = made.attributes.emplace_back(one.key, false);
        if (const auto* text = std::get_if<std::string_view>(&one.value)) {
            value = std::string(*text);
        } else if (const auto* number = std::get_if<double>(&one.value)) {
            value = *number;
        } else {
            value = std::get<bool>(one.value);
        }
    }
    return made;
}

std::string otlp_request(std::span<const FinishedSpan> spans, const OtlpResource& resource) {
    json list = json::array();
    for (const FinishedSpan& span : spans) {
        list.push_back({{"traceId", to_hex(span.trace_high, 16) + to_hex(span.trace_low, 16)},
                        {"spanId", to_hex(span.id, 16)},
                        {"name", printable(span.name)},
                        {"kind", kInternal},
                        {"startTimeUnixNano", std::to_string(span.start.count())},
                        {"endTimeUnixNano", std::to_string(span.end.count())},
                        {"attributes", attributes_of(span)},
                        {"status", status_of(span)}});
    }
    return request_of("Spans", "spans", std::move(list), resource);
}

std::string otlp_request(const Figures& figures, Nanos since, Nanos now,
                         const OtlpResource& resource) {
    json list = json::array();
    figures.each([&](const auto& metric, const std::string& type) {
        json points = json::array();
        for (const auto& [labels, value] : metric.series) {
            json& point = points.emplace_back();
            point["attributes"] = attributes_of(labels);
            point["startTimeUnixNano"] = std::to_string(since.count());
            point["timeUnixNano"] = std::to_string(now.count());
            put(point, value);
        }
        if (points.empty()) return;
        json& written = list.emplace_back();
        written["name"] = metric.name;
        written["unit"] = metric.unit;
        written["description"] = metric.help;
        json& data = written[type == "counter" ? "sum" : type];
        data["dataPoints"] = std::move(points);
        if (type != "gauge") data["aggregationTemporality"] = kCumulative;
        if (type == "counter") data["isMonotonic"] = true;
    });
    return request_of("Metrics", "metrics", std::move(list), resource);
}

OtlpVerdict read_otlp_answer(const env::HttpAnswer& answer, std::span<const std::string> secrets) {
    OtlpVerdict verdict;
    if (answer.status == 0) {
        verdict.why = without_secrets(std::string(answer.why), secrets, kMostSaid);
        const bool may_be_taken = answer.timed_out && answer.may_be_sent;
        if (!may_be_taken) verdict.what = OtlpVerdict::What::again;
        return verdict;
    }
    if (answer.status >= 200 && answer.status < 300) {
        read_success(answer, secrets, verdict);
        return verdict;
    }
    const json body = json::parse(answer.body, nullptr, false);
    const std::string said = body.is_object() ? text_of(body, "message") : std::string(answer.body);
    verdict.why = std::to_string(answer.status);
    if (!said.empty()) verdict.why += " " + without_secrets(said, secrets, kMostSaid);
    if (answer.status == 429 || (answer.status >= 502 && answer.status <= 504)) {
        verdict.what = OtlpVerdict::What::again;
        verdict.pause = answer.retry_after;
    }
    return verdict;
}

}  // namespace quorumlock::telemetry
