#include "edge-agent/adapters/inputs/posted_body.h"

#include <gmock/gmock.h>

#include "common/base/prng.h"
#include "edge-agent/adapters/agent_config.h"
#include "edge-agent/adapters/json_parser.h"

namespace edgelog::agent {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// The messages of a request, or its error.
std::vector<std::string> posted(const std::string& type, const std::string& text, bool keep_files = false,
                                const std::string& query = "") {
  http::Request request;
  request.headers["content-type"] = type;
  request.body = text;
  request.raw_query = query;
  const TopicRule rule;
  PostedBody body({1000, keep_files, &rule, true});
  if (const Status read = body.read(request); !read) return {read.error().what};
  std::vector<std::string> messages;
  for (const Payload& payload : body.payloads()) messages.emplace_back(as_text(payload.bytes));
  return messages;
}

const std::string form_type = "application/x-www-form-urlencoded";

TEST(PostedBody, JsonIsKnownByItsTextWhateverItsType) {
  for (const char* type : {"", "application/json", "text/plain", "application/octet-stream", form_type.c_str()}) {
    EXPECT_THAT(posted(type, "{\"a=\":\n{}}"), ElementsAre("{\"a=\":\n{}}")) << type;
    EXPECT_THAT(posted(type, "{\"a\":1}\r\n{}\r\n"), ElementsAre("{\"a\":1}", "{}")) << type;
    EXPECT_THAT(posted(type, " [{\"a\":1},\n {}]"), ElementsAre("{\"a\":1}", "{}")) << type;
  }
  EXPECT_THAT(posted("", "[{},{}"), ElementsAre("the array has no closing ]"));
}

TEST(PostedBody, FormFieldsAreStrings) {
  EXPECT_THAT(posted(form_type, "card=007&who=J%C3%BCrgen+M&tag=a&tag=a&flag&rate=5%&sum=a=b"),
              ElementsAre(R"({"card":"007","who":"Jürgen M","tag":["a","a"],"flag":"","rate":"5%","sum":"a=b"})"));
  EXPECT_THAT(posted(form_type + "; charset=ISO-8859-1", "who=J%FCrgen"), ElementsAre(R"({"who":"Jürgen"})"));
  EXPECT_THAT(posted(form_type, "who=J%FCrgen"), ElementsAre("{\"who\":\"J\uFFFDrgen\"}"));
}

TEST(PostedBody, AnXmlPartIsTheEventWhereTheMappingReadsXml) {
  TopicRule rule;
  rule.xml = true;
  const auto read = [&](const std::string& type, const std::string& text) {
    http::Request request;
    request.headers["content-type"] = type;
    request.body = text;
    request.raw_query = "door=2";
    PostedBody body({1000, false, &rule, true});
    const Status status = body.read(request);
    EXPECT_LE(body.payloads().size(), 1u);
    return status ? std::string(as_text(body.payloads().at(0).bytes)) : status.error().what;
  };
  const auto parts = [](const std::string& head, const std::string& xml) {
    return "--b\r\n" + head + "\r\n\r\n" + xml + "\r\n--b\r\nContent-Type: image/jpeg\r\n\r\n\xff\xd8\r\n--b--\r\n";
  };
  const std::string xml = "<e><card>007</card></e>", event = R"({"card":"007","door":"2"})";
  for (const char* type : {"", "application/xml", "application/octet-stream", form_type.c_str()})
    EXPECT_EQ(read(type, xml), event) << type;
  for (const char* head : {"Content-Type: application/xml", "Content-Disposition: form-data; name=\"linedetection\"",
                           "Content-Disposition: form-data; name=\"anpr.xml\"; filename=\"anpr.xml\""})
    EXPECT_EQ(read("multipart/form-data; boundary=b", parts(head, xml)), event) << head;
  EXPECT_EQ(read("multipart/form-data; boundary=b", parts("Content-Type: text/xml", "<e>")), "not valid XML");
}

TEST(PostedBody, TheJsonPartIsTheEvent) {
  const std::string type = "Multipart/form-data; charset=utf-8; Boundary=\"b\"";
  const std::string body =
      "--b\r\nContent-Disposition: form-data; filename=\"a;b.jpg\"; name=pic\r\nContent-Type: "
      "image/jpeg\r\n\r\n\xff\n--bx\r\n"
      "--b\r\ncontent-disposition: form-data; name=\"event_log\"\r\n\r\n{\"door\":2}\r\n"
      "--b\r\nContent-Disposition: form-data; name=\"serial\"\r\n\r\n[01]\r\n--b--\r\n";
  EXPECT_THAT(posted(type, body), ElementsAre(R"({"door":2,"serial":"[01]"})"));
  EXPECT_THAT(posted(type, body, true),
              ElementsAre(R"({"door":2,"serial":"[01]","files":[{"name":"pic","filename":"a;b.jpg",)"
                          R"("content_type":"image/jpeg","bytes":6,"base64":"/wotLWJ4"}]})"));
  EXPECT_THAT(posted("multipart/mixed;boundary=b", "--b\nContent-Type: application/json\n\n{}\n--b--"),
              ElementsAre("{}"));
  EXPECT_THAT(posted(type, body.substr(0, body.size() - 9)), ElementsAre(HasSubstr("closed by the boundary")));
}

TEST(PostedBody, WhatIsOnlyLabelledAsAFormIsNotTakenApart) {
  for (const char* text : {"<alert sum=\"1+1&amp;\"/>", "\"a=b\"", "[21.5, 40]"})
    EXPECT_THAT(posted(form_type, text), ElementsAre(text));
  EXPECT_THAT(posted(form_type, std::string("\xff\xfe{\0\"\0=\0\"\0:\0"
                                            "1\0}\0",
                                            16)),
              ElementsAre("{\"=\":1}"));
  EXPECT_THAT(posted(form_type, std::string("\xff\xd8\0=x", 5)), ElementsAre(R"({"bytes":5,"base64":"/9gAPXg="})"));
}

TEST(PostedBody, AnyFileIsAFile) {
  EXPECT_THAT(posted("application/cbor", "\xa1\x01\x02"),
              ElementsAre(R"({"content_type":"application/cbor","bytes":3,"base64":"oQEC"})"));
  const std::string picture = std::string("--b\r\nContent-Disposition: form-data; name=p\r\n\r\n\xff") + '\0' + "x\r\n";
  EXPECT_THAT(posted("multipart/mixed; boundary=b", picture + "--b\r\n\r\n{\"door\":2}\r\n--b--"),
              ElementsAre("{\"door\":2}"));
}

TEST(PostedBody, ARepeatedBoundaryAddsNoField) {
  EXPECT_THAT(posted("multipart/mixed; boundary=b", "--b\r\n--b\r\nContent-Type: text/xml\r\n\r\n<a/>\r\n--b\r\n--b--"),
              ElementsAre(R"({"value":"<a/>"})"));
}

TEST(PostedBody, APartWithoutItsEmptyLineIsRead) {
  for (const std::string head : {"", "Content-Type: application/json\r\n"})
    EXPECT_THAT(posted("multipart/mixed; boundary=b", "--b\r\n" + head + "{\"a\":1}\r\n--b--"),
                ElementsAre("{\"a\":1}"));
}

TEST(PostedBody, AFieldHidesNoMemberOfTheJson) {
  const std::string body =
      "--b\r\n\r\n{\"door\":2,\"files\":0,\"in\":{\"card\":1}}\r\n--b\r\nContent-Disposition: form-data; "
      "name=door\r\n\r\nx\r\n"
      "--b\r\nContent-Type: image/png\r\n\r\nx\r\n--b--";
  EXPECT_THAT(posted("multipart/mixed; boundary=b", body, true, "card=7"),
              ElementsAre(R"({"door":2,"files":0,"in":{"card":1},"form_door":"x",)"
                          R"("form_files":[{"content_type":"image/png","bytes":1,"base64":"eA=="}],"card":"7"})"));
}

TEST(PostedBody, AKeptQueryJoinsEveryMessage) {
  EXPECT_THAT(posted("", "{}\n{\"a\":1}", false, "door=2"), ElementsAre(R"({"door":"2"})", R"({"a":1,"door":"2"})"));
  EXPECT_THAT(posted("", "21.5", false, "value=C"), ElementsAre(R"({"value":21.5,"form_value":"C"})"));
  EXPECT_THAT(posted("text/xml", "<a/>", false, "door=2"), ElementsAre(R"({"value":"<a/>","door":"2"})"));
}

TEST(PostedBody, HoweverABodyIsGarbledEveryEventIsJsonOnOneLine) {
  const std::string batch =
      "{\"a\":[1],\"metrics\":[{\"name\":1,\"fields\":{\"v\":\n\"\\\"\"}},\n{\"name\":2,\"fields\":[]}]}";
  const std::pair<std::string, std::string> samples[] = {
      {"", batch + "\n[" + batch + "]"},
      {form_type, "name=3&fields=%41+b&fields=2"},
      {"multipart/mixed; boundary=b", "--b\r\n\r\n" + batch + "\r\n--b\r\nContent-Type: image/png\r\n\r\nx\r\n--b--"}};
  JsonParser parser(1000);
  JsonObject value;
  Translator translator(std::move(*find_mapping("telegraf")), "site", 1000,
                        [&](Bytes document, JsonObject& out) { return parser.parse(document, out); });
  Prng random(1);
  int events = 0;
  for (std::size_t round = 0; round < 3000; ++round) {
    http::Request request;
    std::tie(request.headers["content-type"], request.body) = samples[round % 3];
    constexpr std::string_view garbage = "{}[]\",:\\\r\n-%&= \xff";
    for (auto edits = random.below(4); edits > 0; --edits)
      request.body.replace(random.below(request.body.size()), random.below(3), 1,
                           garbage[random.below(garbage.size())]);
    PostedBody body({1000, true, &translator.mapping().topics.front()});
    if (!body.read(request)) continue;
    for (const Translated& message : translator.translate("telegraf/x", body.payloads(), false, WallMillis{0}))
      for (std::size_t i = 0; i < message.count; ++i, ++events) {
        ASSERT_EQ(parser.parse(as_bytes(message.events[i].value), value), "") << request.body;
        ASSERT_EQ(message.events[i].value.find('\n'), std::string::npos) << request.body;
      }
  }
  EXPECT_GT(events, 1000);
}

}  // namespace

}  // namespace edgelog::agent
